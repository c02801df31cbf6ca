package contract

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/seambus/seambus/internal/safetext/input"
)

// ReadFiles reads the contract in the file path. If path is a directory, it reads all its files
// that end in .json. The keys of the result are topic names. A path that does not exist is an
// error, and so is a directory without such files; both match [fs.ErrNotExist]. Two files for the
// same topic are an error too.
func ReadFiles(path string) (map[string]*Contract, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, fmt.Errorf("contract: %w", err)
	}
	files := []string{path}
	if info.IsDir() {
		if files, err = filepath.Glob(filepath.Join(path, "*.json")); err != nil {
			return nil, fmt.Errorf("contract: %w", err)
		}
		if len(files) == 0 {
			return nil, fmt.Errorf("contract: %s has no files that end in .json: %w", path, fs.ErrNotExist)
		}
	}
	all := make(map[string]*Contract, len(files))
	var errs []error
	for _, file := range files {
		data, err := input.ReadFile(file, maxBytes)
		if err != nil {
			errs = append(errs, fmt.Errorf("contract: %w", err))
			continue
		}
		switch c, err := Read(bytes.NewReader(data)); {
		case err != nil:
			errs = append(errs, fmt.Errorf("%s: %w", file, err))
		case all[c.Topic] != nil:
			errs = append(errs, fmt.Errorf("contract: %s: another file in %s has topic %q too", file, path, c.Topic))
		default:
			all[c.Topic] = c
		}
	}
	return all, errors.Join(errs...)
}

// Name returns the file name for the contract of a topic.
func Name(topic string) string { return topic + ".json" }

// Save writes c to its file in dir, and creates dir if necessary. It does not touch the file if the
// contract is unchanged. It refuses a contract that [Read] would refuse.
func (c *Contract) Save(dir string) error {
	var text bytes.Buffer
	if err := c.Write(&text); err != nil {
		return fmt.Errorf("contract: topic %q: %w", c.Topic, err)
	}
	if _, err := Read(bytes.NewReader(text.Bytes())); err != nil {
		return fmt.Errorf("%s: %w", Name(c.Topic), err)
	}
	file := filepath.Join(dir, Name(c.Topic))
	if old, err := input.ReadFile(file, maxBytes); err == nil && bytes.Equal(old, text.Bytes()) {
		return nil
	}
	if err := os.MkdirAll(dir, 0o755); err != nil && !errors.Is(err, fs.ErrExist) { //nolint:gosec // source files are readable for all users
		return fmt.Errorf("contract: %w", err)
	}
	if err := os.WriteFile(file, text.Bytes(), 0o644); err != nil { //nolint:gosec // as above
		return fmt.Errorf("contract: %w", err)
	}
	return nil
}

// CompareAll compares the contracts of several topics. A removed topic is a breaking change, a new
// topic is a harmless one.
func CompareAll(before, after map[string]*Contract) []Change {
	var changes []Change
	for _, topic := range slices.Sorted(maps.Keys(before)) {
		if after[topic] == nil {
			changes = append(changes, Change{
				Topic: topic, First: NeverSafe, Text: "topic removed", Reason: "its consumers receive no more events",
				Remedy: "Keep it until no group subscribes to it, then delete its file in the same commit",
			})
			continue
		}
		changes = append(changes, Compare(before[topic], after[topic])...)
	}
	for _, topic := range slices.Sorted(maps.Keys(after)) {
		if before[topic] == nil {
			changes = append(changes, Change{Topic: topic, Text: "topic added"})
		}
	}
	return changes
}
