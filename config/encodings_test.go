package config_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"

	"github.com/seambus/seambus/config"
)

func TestFilesAndSecretsAreReadAsEditorsSaveThem(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		encoding encoding.Encoding
		problem  string
	}{
		"UTF-8 with a mark":     {unicode.UTF8BOM, ""},
		"UTF-16, little-endian": {unicode.UTF16(unicode.LittleEndian, unicode.UseBOM), ""},
		"UTF-16, big-endian":    {unicode.UTF16(unicode.BigEndian, unicode.UseBOM), ""},
		"UTF-16 without a mark": {unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM), "seambus.yaml:1: is not UTF-8"},
		"Windows-1252":          {charmap.Windows1252, "seambus.yaml:2: is not UTF-8"},
	} {
		save := func(file, text string) string {
			path := filepath.Join(t.TempDir(), file)
			content, err := c.encoding.NewEncoder().Bytes([]byte(text))
			if err == nil {
				err = os.WriteFile(path, content, 0o600)
			}
			if err != nil {
				t.Fatal(err)
			}
			return path
		}
		secret := save("url", "postgres://db/shop\r\n")
		cfg, err := config.Load(save("seambus.yaml", "version: 1\r\n# café\r\ntransport: memory\r\ndatabases: {main: {url: '${file:"+secret+"}'}}\r\n"))
		switch {
		case err != nil && (c.problem == "" || !strings.Contains(err.Error(), c.problem)):
			t.Errorf("%s: got %v, want %q", name, err, c.problem)
		case err == nil && (c.problem != "" || cfg.Databases["main"].URL.String() != "postgres://db/shop"):
			t.Errorf("%s: the URL is %s, want the problem %q", name, cfg.Databases["main"].URL, c.problem)
		}
	}
}
