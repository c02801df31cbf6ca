package doctest_test

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"testing/synctest"

	"go.yaml.in/yaml/v3"

	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/internal/testkit/doctest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

// A block of the manual may show only some keys. The others then come from this file.
const otherKeys = `
version: 1
service: shop
transport: ${env:BROKER_URL}
databases: {main: {url: "${env:DATABASE_URL}"}}
inbox: {database: main}`

var (
	yamlBlock = regexp.MustCompile("(?s)```yaml\n(.*?)\n *```")
	ourKey    = regexp.MustCompile(`(?m)^ {0,3}(transport|subscriptions|databases|outboxes|inbox|defaults|schedules|encryption):`)
)

func TestKitStartsWithEachFileOfTheExamplesAndTheManual(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	texts := make(map[string]string)
	for _, dir := range []string{"../../../README.md", "../../../docs", "../../../examples", "."} {
		err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
			switch filepath.Ext(path) {
			case ".yaml":
				texts[path] = doctest.Read(t, path)
			case ".md":
				for i, m := range yamlBlock.FindAllStringSubmatch(doctest.Read(t, path), -1) {
					texts[fmt.Sprint(path, " block ", i+1)] = m[1]
				}
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	tried := 0
	for name, text := range texts {
		if !ourKey.MatchString(text) {
			continue
		}
		tried++
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "seambus.yaml")
			if err := os.WriteFile(path, wholeFile(t, text), 0o600); err != nil {
				t.Fatal(err)
			}
			synctest.Test(t, func(t *testing.T) {
				k := bustest.New(t, bustest.WithConfig(path))
				k.Start()
				k.Record(Orders, OrderReady{OrderID: 7})
				k.Settle()
				k.Published().Want(1)
			})
		})
	}
	if tried < 40 {
		t.Errorf("tried %d files, want 40 or more", tried)
	}
}

func wholeFile(t *testing.T, text string) []byte {
	t.Helper()
	keys := make(map[string]any)
	if err := yaml.Unmarshal([]byte(text), keys); err != nil {
		t.Fatal(err)
	}
	if keys["version"] != nil {
		return []byte(text)
	}
	for _, part := range []string{otherKeys, text} {
		if err := yaml.Unmarshal([]byte(part), keys); err != nil {
			t.Fatal(err)
		}
	}
	whole, err := yaml.Marshal(keys)
	if err != nil {
		t.Fatal(err)
	}
	return whole
}
