package event

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/seambus/seambus/internal/events/seal"
)

const (
	currentFile  = "current"
	maxKeyFile   = 1024 // bytes
	rereadKeysIn = time.Second
)

// KeyFiles reads encryption keys from a directory, such as a mounted Kubernetes secret. Each file
// contains one key: 32 random bytes, either raw or encoded as base64 or hex. The key's name is the
// file name without any ".key" or ".txt" extension. Producers also need a file named "current",
// which contains the name of the key for new events or is a link to that key.
//
// The directory is reread on demand, at most once per second, so you can rotate keys without a
// restart. If a file becomes empty, its previous content is used, because it may be in the middle
// of being written.
func KeyFiles(dir string) Keys { return &keyFiles{dir: dir} }

type keyFiles struct {
	dir string

	mu     sync.Mutex
	readAt time.Time
	files  map[string]*keyFile // replaced, never changed; pointers, so that fmt prints no key
	err    error
}

type keyFile struct {
	key  []byte
	text string
	err  error // why key is nil
}

func (k *keyFiles) Key(_ context.Context, name string) ([]byte, error) {
	files, err := k.read()
	if err != nil {
		return nil, err
	}
	f := files[name]
	if f == nil {
		return nil, fmt.Errorf("%s has no file %.80q: add the key", k.dir, name)
	}
	return bytes.Clone(f.key), f.err
}

func (k *keyFiles) Current(context.Context) (string, error) {
	files, err := k.read()
	if err != nil {
		return "", err
	}
	current := files[currentFile]
	switch {
	case current == nil:
		return "", fmt.Errorf("%s has no file %q: write the name of the key for new events into it", k.dir, currentFile)
	case current.text == "" && current.err != nil:
		return "", current.err
	}
	if name := keyName(current.text); files[name] != nil && name != currentFile {
		return name, nil
	}
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(files)), func(name string) bool { return name == currentFile })
	for _, name := range names {
		if current.key != nil && bytes.Equal(files[name].key, current.key) {
			return name, nil
		}
	}
	// The content may be a key, so the error does not quote it.
	return "", fmt.Errorf("%s does not contain the name of an encryption key: write one of %q into it", filepath.Join(k.dir, currentFile), names)
}

func keyName(file string) string { return strings.TrimSuffix(strings.TrimSuffix(file, ".txt"), ".key") }

func (k *keyFiles) read() (map[string]*keyFile, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if time.Since(k.readAt).Abs() >= rereadKeysIn { // each synctest bubble has its own clock
		k.files, k.err = readKeyFiles(k.dir, k.files)
		k.readAt = time.Now()
	}
	return k.files, k.err
}

func readKeyFiles(dir string, before map[string]*keyFile) (map[string]*keyFile, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, fmt.Errorf("want a directory with one file for each key: %w", err)
	}
	files := make(map[string]*keyFile)
	for _, entry := range entries {
		switch name := keyName(entry.Name()); {
		case strings.HasPrefix(entry.Name(), "."), entry.IsDir(): // of Kubernetes and editors
		case files[name] != nil:
			files[name] = &keyFile{err: fmt.Errorf("%s has two files for %q: remove one", dir, name)}
		default:
			files[name] = readKeyFile(filepath.Join(dir, entry.Name()), before[name])
		}
	}
	return files, nil
}

func readKeyFile(path string, before *keyFile) *keyFile {
	if info, err := os.Stat(path); err == nil && (!info.Mode().IsRegular() || info.Size() > maxKeyFile) {
		return &keyFile{err: fmt.Errorf("%s is not a regular file of at most %d bytes", path, maxKeyFile)}
	}
	content, err := os.ReadFile(path) //nolint:gosec // the program names the directory
	f := &keyFile{text: seal.Text(content), err: err}
	switch {
	case err != nil:
	case f.text == "" && before != nil:
		return before
	case f.text == "":
		f.err = fmt.Errorf("%s is empty", path)
	default:
		if f.key, err = seal.ParseKey(content); err != nil {
			f.err = fmt.Errorf("%s: %w", path, err)
		}
	}
	return f
}
