package jsonfields

import (
	"encoding/json"
	"reflect"
	"runtime/debug"
	"testing"
)

func TestModuleOfPackage(t *testing.T) {
	t.Parallel()
	info := &debug.BuildInfo{Main: debug.Module{Path: "example.com/shop"}, Deps: []*debug.Module{{Path: "example.com/shop/contracts"}}}
	for pkg, want := range map[string]string{
		"main":                              "example.com/shop",
		"example.com/shop_test":             "example.com/shop",
		"example.com/shop/orders":           "example.com/shop",
		"example.com/shop/contracts/orders": "example.com/shop/contracts",
		"example.com/shopping":              "",
		"image":                             "",
	} {
		if got := moduleOfPackage(info, pkg); got != want {
			t.Errorf("%s is in the module %q, want %q", pkg, got, want)
		}
	}
}

func FuzzScanner(f *testing.F) {
	type node struct {
		Name  string
		List  []node
		Nodes map[string]*node
	}
	for _, seed := range []string{`{"list":[{"nodes":{"\"":{"n\u0061me":"\\"}}}],"x":[1,{}]}`, `{"list":[{"`, `{"nodes":{]`, `{"name"}}`, "{\x00", `[`} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		m := missing{scanner: scanner{data: data}, event: reflect.TypeFor[node]()}
		if m.search(); json.Valid(data) && m.peek() != 0 && m.peek() != 'n' {
			t.Errorf("the scanner stopped at byte %d of %s", m.pos, data)
		}
	})
}
