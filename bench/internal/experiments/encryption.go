package experiments

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"

	"github.com/seambus/seambus/bench/internal/frame"
)

func encryption() frame.Experiment {
	return frame.Experiment{
		Name:     "encryption",
		Question: "What do encrypted payloads cost a whole service?",
		How: "examples/fulfillment runs in its own process, without chaos, on SQLite and the memory transport, where no server hides the cost. " +
			"On one side the configuration encrypts both topics, with keys from files. Processor time includes the program's final check, " +
			"which decrypts each order event once more; the rate does not. Its report must say that no event was lost or out of order. " +
			"Orders are generated with a fixed seed, or read from the file in SEAMBUS_BENCH_INPUT.",
		Metric: frame.Rate,
		Cases: func(size frame.Size) []frame.Case {
			orders := frame.Of(size, 50, 1000, 1500, 16_000)
			if size == frame.Tiny {
				return []frame.Case{encryptionCase("32 producers", orders, 32)}
			}
			return []frame.Case{encryptionCase("one producer", orders, 1), encryptionCase("32 producers", orders, 32)}
		},
	}
}

func encryptionCase(name string, orders, producers int) frame.Case {
	var dir string
	side := func(name string) frame.Side {
		return frame.Side{Name: name, Run: func(ctx context.Context) (frame.Sample, error) {
			args := []string{
				"--json", "--chaos=false", "--orders", strconv.Itoa(orders), "--producers", strconv.Itoa(producers), "--config", filepath.Join(dir, name+".yaml"),
			}
			if input := os.Getenv(InputVariable); input != "" {
				args = append(args, "--input", input)
			}
			return fulfil(ctx, filepath.Join(dir, "fulfillment"), args)
		}}
	}
	return frame.Case{
		Name: name,
		Prepare: func(ctx context.Context) (undo func(), err error) {
			if dir, err = os.MkdirTemp("", "seambus-bench-"); err != nil {
				return nil, err
			}
			undo = func() { _ = os.RemoveAll(dir) }
			if err = errors.Join(writeConfigurations(dir), buildExample(ctx, filepath.Join(dir, "fulfillment"))); err != nil {
				undo()
			}
			return undo, err
		},
		Sides: []frame.Side{side("encrypted"), side("plain")},
	}
}

// writeConfigurations writes the file of each side, and a key.
func writeConfigurations(dir string) error {
	keys, key := filepath.Join(dir, "keys"), make([]byte, 32)
	_, _ = rand.Read(key) // it never fails
	plain, err := os.ReadFile("../examples/fulfillment/memory.yaml")
	err = errors.Join(err, os.Mkdir(keys, 0o700))
	for name, text := range map[string]string{
		"plain.yaml":     string(plain),
		"encrypted.yaml": fmt.Sprintf("%sencryption: {orders: {keys: %q}, fulfillment: {keys: %[2]q}}\n", plain, keys),
		"keys/2026-01":   hex.EncodeToString(key),
		"keys/current":   "2026-01",
	} {
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	return err
}
