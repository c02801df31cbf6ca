package jsonfields

import (
	"reflect"
	"runtime/debug"
	"strings"
	"sync"
)

// isTaggable reports whether the authors of an event type can change the tags of a struct in it:
// the struct is declared in the module of the event type, or in the main module. Without build
// information, all structs count as taggable.
func isTaggable(declared, event reflect.Type) bool {
	module := moduleOf(declared)
	return module == moduleOf(event) || module == buildInfo().Main.Path
}

var buildInfo = sync.OnceValue(func() *debug.BuildInfo {
	if info, ok := debug.ReadBuildInfo(); ok {
		return info
	}
	return new(debug.BuildInfo)
})

var moduleOf = cached(func(rt reflect.Type) string { return moduleOfPackage(buildInfo(), rt.PkgPath()) })

// moduleOfPackage returns the path of the module that contains pkg, or "" for the standard library.
func moduleOfPackage(info *debug.BuildInfo, pkg string) (module string) {
	if pkg == "main" {
		return info.Main.Path
	}
	pkg = strings.TrimSuffix(pkg, "_test")
	for _, m := range append([]*debug.Module{&info.Main}, info.Deps...) {
		if len(m.Path) > len(module) && strings.HasPrefix(pkg+"/", m.Path+"/") {
			module = m.Path
		}
	}
	return module
}
