package clusters

import (
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/seambus/seambus/internal/testkit/await"
)

// exitMissing is the exit status of `seambus verify` if it has found something.
const exitMissing = 5

// verifyAndRepair checks that `seambus verify` names exactly what the checker has found, and that
// its repair gives each lost event to its group once.
func (w *world) verifyAndRepair(r *result) {
	w.verifyFinds(r.findings)
	if len(r.lost)+len(r.orphans) > 0 {
		r.reported = append(r.reported, "verify")
	}
	for range 2 { // the second repair, and one without a loss, must change nothing
		repair := w.seambus(w.verifyArgs("--repair", "--out-of-order", "--by", operator, "--why", w.name)...)
		if len(r.orphans) == 0 {
			run(w.t, repair)
		} else if out, err := repair.CombinedOutput(); repair.ProcessState.ExitCode() != 5 {
			w.t.Errorf("a repair that leaves orphans: %v, want exit status 5\n%s", err, out)
		}
	}
	after := w.find(w.finalHistory(time.Unix(0, 0)))
	w.expect("lost after the repair", never, after.lost)
	w.expect("doubled after the repair", never, after.doubled)
	w.expect("out of order, though they were not repaired", never, without(after.disordered, slices.Concat(r.lost, r.disordered)))
	w.verifyFinds(after)
}

func (w *world) verifyArgs(more ...string) []string {
	return append([]string{"verify", "--config", w.file(producer), "--config", w.file(consumer), "--topic", "orders"}, more...)
}

type report struct {
	Groups []struct {
		Group         string
		Applied       int
		OnItsWay      int                   `json:"on_its_way"`
		MissingEvents []struct{ ID string } `json:"missing_events"`
		OrphanEvents  []struct{ ID string } `json:"orphan_events"`
	}
}

func (w *world) verifyFinds(want findings) {
	var got findings
	var out []byte
	var applied, status int
	w.await("verify finds no event on its way", func() bool {
		cmd, stderr := w.seambus(w.verifyArgs("--json", "--ids", "1000000")...), new(strings.Builder)
		cmd.Stderr = stderr
		out, _ = cmd.Output()
		var r report
		if err := json.Unmarshal(out, &r); err != nil {
			w.t.Fatalf("verify: %v\n%s%s", err, out, stderr)
		}
		got, applied, status = findings{}, 0, cmd.ProcessState.ExitCode()
		for _, g := range r.Groups {
			if g.OnItsWay > 0 {
				await.Work(2 * time.Second)
				return false
			}
			if g.Group != watchGroup { // it has no effects
				applied += g.Applied
			}
			for _, e := range g.MissingEvents {
				got.lost = append(got.lost, g.Group+"/"+e.ID)
			}
			for _, e := range g.OrphanEvents {
				got.orphans = append(got.orphans, g.Group+"/"+e.ID)
			}
		}
		return true
	})
	w.expect("missing only for the checker", never, without(want.lost, got.lost))
	w.expect("missing only for verify", never, without(got.lost, want.lost))
	w.expect("orphans only for the checker", never, without(want.orphans, got.orphans))
	w.expect("orphans only for verify", never, without(got.orphans, want.orphans))
	wantStatus, wantApplied := 0, len(w.groups)*w.dbOf[producer].primary.count(`SELECT count(*) FROM writes`)-len(want.lost)
	if len(want.lost)+len(want.orphans) > 0 {
		wantStatus = exitMissing
	}
	if status != wantStatus || applied != wantApplied {
		w.t.Errorf("verify counts %d applied events and exits with %d, want %d and %d\n%.2000s", applied, status, wantApplied, wantStatus, out)
	}
}

func without(all, some []string) []string {
	return slices.DeleteFunc(slices.Clone(all), func(s string) bool { return slices.Contains(some, s) })
}
