package checks_test

import (
	"encoding/json"
	"fmt"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/seambus/seambus/internal/observe/metrics"
	"github.com/seambus/seambus/internal/testkit/released"
)

// api.txt has the names that the manual or an example of the release shows.
func TestReleasedGoAPIStays(t *testing.T) {
	t.Parallel()
	released.Check(t, "api.txt", goAPI(t))
}

// withInternalTypes are the released declarations that name an internal type. The list is closed.
var withInternalTypes = []string{
	"method (*inbox.Inbox) Inspect(context.Context) (*internal/store/inboxstore.Reader, error)",
	"method (*inbox.Operator) Inspect(context.Context) (*internal/store/inboxstore.Reader, error)",
}

// Users cannot name an internal type, so such a declaration is plumbing. A type with a public alias
// counts as public, and its fields and methods are checked too.
func TestNoNewPublicDeclarationNamesAnInternalType(t *testing.T) {
	t.Parallel()
	var found []string
	for _, line := range goAPI(t) {
		if strings.Contains(line, "internal/") {
			found = append(found, line)
		}
	}
	slices.Sort(found)
	if !slices.Equal(found, withInternalTypes) {
		t.Errorf("these public declarations name internal types:\n%s\nwant only:\n%s\nmove the new one to an internal package, or use public types",
			strings.Join(found, "\n"), strings.Join(withInternalTypes, "\n"))
	}
}

// goAPI returns one line for each exported declaration.
func goAPI(t *testing.T) []string {
	t.Helper()
	s := &surface{names: make(map[*types.TypeName]string)}
	for _, line := range released.Lines(t, "api.txt") {
		if name, ok := strings.CutPrefix(line, "type "); ok {
			s.released = append(s.released, strings.Fields(name)[0])
		}
	}
	s.describe(publicPackages(t))
	return s.lines
}

func TestReleasedMetricsStay(t *testing.T) {
	t.Parallel()
	var lines []string
	for _, m := range metrics.All() {
		labels := strings.Join(slices.Sorted(slices.Values(m.Labels)), ",")
		lines = append(lines, strings.TrimSpace(fmt.Sprintf("%s{%s} %s", m.Name, labels, m.Unit)))
	}
	released.Check(t, "metrics.txt", lines)
}

func TestReleasedConfigurationKeysStay(t *testing.T) {
	t.Parallel()
	var root configPart
	readJSON(t, "config/seambus.schema.json", &root)
	released.Check(t, "configuration.txt", root.lines(""))
}

func TestReleasedRoutesOfTheOrdersExampleStay(t *testing.T) {
	t.Parallel()
	var api struct{ Paths map[string]map[string]any }
	readJSON(t, "examples/fulfillment/rest/openapi.json", &api)
	var lines []string
	for route, methods := range api.Paths {
		for method := range methods {
			lines = append(lines, strings.ToUpper(method)+" "+route)
		}
	}
	released.Check(t, "orders-routes.txt", lines)
}

func readJSON(t *testing.T, name string, into any) {
	t.Helper()
	text, err := os.ReadFile(root + name)
	if err == nil {
		err = json.Unmarshal(text, into)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// configPart is the part of a JSON Schema on which users of the configuration depend.
type configPart struct {
	Type       any
	Default    any
	Enum       []string
	Required   []string
	Properties map[string]*configPart
	Others     json.RawMessage `json:"additionalProperties"`
	Items      *configPart
	AnyOf      []*configPart
}

// lines returns one line for each property of each key. A later release may add types and choices
// to a key, but may not remove any.
func (p *configPart) lines(key string) []string {
	var all []string
	add := func(format string, arg any) { all = append(all, key+": "+fmt.Sprintf(format, arg)) }
	switch kinds := p.Type.(type) {
	case string:
		add("takes %s", kinds)
	case []any:
		for _, kind := range kinds {
			add("takes %s", kind)
		}
	}
	if p.Default != nil {
		add("default %v", p.Default)
	}
	for _, choice := range p.Enum {
		add("choice %s", choice)
	}
	for name, child := range p.Properties {
		below := strings.TrimPrefix(key+"."+name, ".")
		if all = append(all, child.lines(below)...); !slices.Contains(p.Required, name) {
			all = append(all, below+": optional")
		}
	}
	for _, choice := range p.AnyOf {
		all = append(all, choice.lines(key)...)
	}
	if p.Items != nil {
		all = append(all, p.Items.lines(key+"[]")...)
	}
	var each configPart
	if json.Unmarshal(p.Others, &each) == nil { // it is false if no other keys are allowed
		all = append(all, each.lines(key+".*")...)
	}
	return all
}

// publicPackages returns the packages that users import. It reads them from the export data of the
// build cache. Examples are not included, because they are programs to read and run.
func publicPackages(t *testing.T) (all []*types.Package) {
	t.Helper()
	var public []string
	for _, p := range packages(t) {
		if p.Name != "main" && !strings.Contains(p.ImportPath, "/internal/") && !strings.HasPrefix(p.ImportPath, module+"/examples/") {
			public = append(public, p.ImportPath)
		}
	}
	cmd := exec.CommandContext(t.Context(), "go", append([]string{"list", "-export", "-deps", "-f", "{{.ImportPath}} {{.Export}}"}, public...)...)
	cmd.Dir, cmd.Stderr = root, os.Stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatal(err)
	}
	exports := make(map[string]string)
	for line := range strings.Lines(string(out)) {
		name, file, _ := strings.Cut(strings.TrimSpace(line), " ")
		exports[name] = file
	}
	load := importer.ForCompiler(token.NewFileSet(), "gc", func(name string) (io.ReadCloser, error) { return os.Open(exports[name]) })
	for _, name := range public {
		p, err := load.Import(name)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, p)
	}
	return all
}

// surface describes each exported declaration in one line. A type keeps the name that it had in the
// release, so its declaration may move if the old name stays as an alias.
type surface struct {
	released []string
	names    map[*types.TypeName]string
	lines    []string
}

func (s *surface) addf(format string, args ...any) {
	s.lines = append(s.lines, fmt.Sprintf(format, args...))
}

func short(o types.Object) string {
	if o.Pkg() == nil {
		return o.Name()
	}
	return strings.TrimPrefix(strings.TrimPrefix(o.Pkg().Path(), module), "/") + "." + o.Name()
}

func (s *surface) describe(pkgs []*types.Package) {
	exported := exportedObjects(pkgs)
	for _, o := range exported {
		if of, ok := namedType(o); ok {
			if now, named := s.names[of]; !named || !slices.Contains(s.released, now) {
				s.names[of] = short(o)
			}
			if slices.Contains(s.released, short(of)) {
				s.names[of] = short(of)
			}
		}
	}
	for _, o := range exported {
		s.object(o)
	}
}

// namedType returns the declaration of the type that o names. The name may be an alias.
func namedType(o types.Object) (*types.TypeName, bool) {
	if _, ok := o.(*types.TypeName); !ok {
		return nil, false
	}
	named, ok := types.Unalias(o.Type()).(*types.Named)
	if !ok || named.Obj().Pkg() == nil || !strings.HasPrefix(named.Obj().Pkg().Path()+"/", module+"/") {
		return nil, false
	}
	return named.Obj(), true
}

func (s *surface) object(o types.Object) {
	switch o := o.(type) {
	case *types.Const:
		s.addf("const %s %s = %s", short(o), s.text(o.Type()), o.Val().ExactString())
	case *types.Var:
		s.addf("var %s %s", short(o), s.text(o.Type()))
	case *types.Func:
		s.addf("func %s%s", short(o), s.signature(o.Signature()))
	case *types.TypeName:
		if of, ok := namedType(o); !ok || s.names[of] != short(o) {
			s.addf("alias %s = %s", short(o), s.text(o.Type()))
			return
		}
		s.typeName(short(o), types.Unalias(o.Type()).(*types.Named)) //nolint:forcetypeassert // namedType said so
	}
}

func (s *surface) typeName(name string, t *types.Named) {
	switch under := t.Underlying().(type) {
	case *types.Interface:
		s.iface(name, under)
		return
	case *types.Struct:
		s.addf("type %s%s struct", name, s.typeParams(t.TypeParams()))
		s.fields(name, under)
	default:
		s.addf("type %s%s %s", name, s.typeParams(t.TypeParams()), s.text(under))
	}
	values := types.NewMethodSet(t)
	for m := range types.NewMethodSet(types.NewPointer(t)).Methods() {
		if !m.Obj().Exported() {
			continue
		}
		receiver := "*" + name
		if values.Lookup(nil, m.Obj().Name()) != nil {
			receiver = name
		}
		s.addf("method (%s) %s%s", receiver, m.Obj().Name(), s.signature(m.Obj().(*types.Func).Signature())) //nolint:forcetypeassert // a method
	}
}

func (s *surface) fields(name string, t *types.Struct) {
	var exported bool
	for i := range t.NumFields() {
		f := t.Field(i)
		if !f.Exported() {
			continue
		}
		exported = true
		line := fmt.Sprintf("field %s.%s %s", name, f.Name(), s.text(f.Type()))
		if f.Embedded() {
			line += " embedded"
		}
		if key := reflect.StructTag(t.Tag(i)).Get("json"); key != "" {
			line += " json:" + key
		}
		s.addf("%s", line)
	}
	if exported && types.Comparable(t) {
		s.addf("comparable %s", name)
	}
}

// iface writes all methods of an interface in one line if users can implement it, because a new
// method would break them. If an unexported method prevents this, each method has its own line.
func (s *surface) iface(name string, t *types.Interface) {
	for m := range t.Methods() {
		if !m.Exported() {
			s.addf("type %s sealed interface", name)
			for m := range t.Methods() {
				if m.Exported() {
					s.addf("method (%s) %s%s", name, m.Name(), s.signature(m.Signature()))
				}
			}
			return
		}
	}
	s.addf("type %s %s", name, s.text(t))
}

func (s *surface) text(t types.Type) string {
	switch t := types.Unalias(t).(type) {
	case *types.Named:
		name, ok := s.names[t.Origin().Obj()]
		if !ok {
			name = short(t.Obj())
		}
		return name + list("[", "]", slices.Collect(t.TypeArgs().Types()), s.text)
	case *types.TypeParam:
		return fmt.Sprintf("$%d", t.Index())
	case *types.Pointer:
		return "*" + s.text(t.Elem())
	case *types.Slice:
		return "[]" + s.text(t.Elem())
	case *types.Array:
		return fmt.Sprintf("[%d]%s", t.Len(), s.text(t.Elem()))
	case *types.Map:
		return "map[" + s.text(t.Key()) + "]" + s.text(t.Elem())
	case *types.Chan:
		return [...]string{"chan ", "chan<- ", "<-chan "}[t.Dir()] + s.text(t.Elem())
	case *types.Signature:
		return "func" + s.signature(t)
	case *types.Interface:
		return "interface{" + list("", "", slices.Collect(t.Methods()), func(m *types.Func) string { return m.Name() + s.signature(m.Signature()) }) + "}"
	default: // basic types, and what no exported name uses today: unnamed structs, unions
		return types.TypeString(t, func(p *types.Package) string { return path.Base(p.Path()) })
	}
}

func (s *surface) signature(t *types.Signature) string {
	variable := func(v *types.Var) string { return s.text(v.Type()) }
	params, last := slices.Collect(t.Params().Variables()), ""
	if t.Variadic() {
		slice, _ := params[len(params)-1].Type().(*types.Slice)
		params, last = params[:len(params)-1], "..."+s.text(slice.Elem())
	}
	text := strings.TrimPrefix(list("", "", params, variable)+", "+last, ", ")
	return s.typeParams(t.TypeParams()) + "(" + strings.TrimSuffix(text, ", ") + ")" +
		list(" (", ")", slices.Collect(t.Results().Variables()), variable)
}

func (s *surface) typeParams(params *types.TypeParamList) string {
	return list("[", "]", slices.Collect(params.TypeParams()), func(p *types.TypeParam) string { return s.text(p.Constraint()) })
}

// list returns the texts of all elements between begin and end. It returns an empty string if there
// are no elements.
func list[T any](begin, end string, all []T, text func(T) string) string {
	if len(all) == 0 {
		return ""
	}
	texts := make([]string, 0, len(all))
	for _, one := range all {
		texts = append(texts, text(one))
	}
	return begin + strings.Join(texts, ", ") + end
}
