package experiments

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"syscall"

	"github.com/seambus/seambus/bench/internal/frame"
)

// InputVariable names a file that the example replays. Default: generated orders.
const InputVariable = "SEAMBUS_BENCH_INPUT"

// buildExample builds examples/fulfillment, which is in the main module.
func buildExample(ctx context.Context, binary string) error {
	out, err := exec.CommandContext(ctx, "go", "-C", "..", "build", "-buildvcs=false", "-o", binary, "./examples/fulfillment").CombinedOutput() //nolint:gosec // a temporary file
	if err != nil {
		return fmt.Errorf("go build: %w: %s", err, out)
	}
	return nil
}

// fulfilled has the fields of the example's report that this experiment uses.
type fulfilled struct {
	Recorded   int     `json:"recorded"`
	Applied    int     `json:"applied"`
	Breaks     int     `json:"contract_breaks"` //nolint:tagliatelle // the report's name
	Lost       int     `json:"lost"`
	Violations int     `json:"order_violations"`  //nolint:tagliatelle // the report's name
	Rate       float64 `json:"events_per_second"` //nolint:tagliatelle // the report's name
	Latency    struct {
		P50 float64 `json:"p50"`
		P99 float64 `json:"p99"`
	} `json:"commit_to_applied_ms"` //nolint:tagliatelle // the report's name
}

func fulfil(ctx context.Context, binary string, args []string) (frame.Sample, error) {
	cmd := exec.CommandContext(ctx, binary, args...) //nolint:gosec // built above
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%w: %.1000s", err, stderr.String())
	}
	var f fulfilled
	if err := json.Unmarshal(out, &f); err != nil {
		return nil, err
	}
	if f.Lost != 0 || f.Violations != 0 || f.Applied == 0 || f.Applied+f.Breaks != f.Recorded {
		return nil, errors.New("the example broke a promise: " + string(out))
	}
	sample := frame.Sample{frame.Rate: f.Rate, frame.P50: f.Latency.P50, frame.P99: f.Latency.P99, "events": float64(f.Recorded)}
	if usage, ok := cmd.ProcessState.SysUsage().(*syscall.Rusage); ok {
		sample[frame.RSS] = float64(usage.Maxrss) / 1024
		sample[frame.CPU] = float64(usage.Utime.Nano()+usage.Stime.Nano()) / 1e3 / float64(f.Recorded)
	}
	return sample, nil
}
