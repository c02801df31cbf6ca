package dialect

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// CheckFile returns an error with the cause if SQLite could not write to the file at path, or
// create it. SQLite itself only says that it cannot open the file. exists is false if the file does
// not exist yet. CheckFile leaves everything as it was: to test the directory, it creates and
// deletes an empty file.
func CheckFile(path string) (exists bool, err error) {
	info, err := os.Stat(path)
	exists = err == nil
	switch {
	case exists && info.IsDir():
		return true, fmt.Errorf("%s is a directory: name a file in it", path)
	case exists:
		f, err := os.OpenFile(path, os.O_RDWR, 0) //nolint:gosec // the operator names the file
		if err != nil {
			return true, fmt.Errorf("file %s cannot be written to: %w", path, cause(err))
		}
		if err := f.Close(); err != nil {
			return true, err
		}
	}
	dir := filepath.Dir(path)
	info, err = os.Stat(dir)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return false, fmt.Errorf("directory %s does not exist: create it", dir)
	case err != nil:
		return false, fmt.Errorf("directory %s: %w", dir, cause(err))
	case !info.IsDir():
		return false, fmt.Errorf("%s is not a directory", dir)
	}
	f, err := os.CreateTemp(dir, ".seambus-") // SQLite creates files beside the database, so the right to write the file is not enough
	if err != nil {
		return exists, fmt.Errorf("directory %s cannot be written to: %w", dir, cause(err))
	}
	return exists, errors.Join(f.Close(), os.Remove(f.Name()))
}

// cause returns the error of the operating system without the operation and the path.
func cause(err error) error {
	if p, ok := errors.AsType[*fs.PathError](err); ok {
		return p.Err
	}
	return err
}
