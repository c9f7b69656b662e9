// Released generates a test that uses every exported name of the library: functions, variables,
// constants with their values, fields with their tags, methods, and interfaces that users implement.
// The test compiles and passes as long as programs written against that version do, even if a name
// becomes an alias.
//
//	go -C tools run ./released VERSION
//
// It reads the packages that are checked out, and appends the new assertions to
// integration/released/api_test.go.
package main

import (
	"bytes"
	"fmt"
	"go/constant"
	"go/types"
	"log"
	"os"
	"path"
	"strconv"
	"strings"

	"golang.org/x/tools/go/packages"
)

const snapshotFile = "../integration/released/api_test.go"

func main() {
	log.SetFlags(0)
	if len(os.Args) != 2 || strings.HasPrefix(os.Args[1], "-") {
		log.Fatal("give the version to record, such as v1.2.0")
	}
	pkgs, err := packages.Load(&packages.Config{Dir: "..", Mode: packages.NeedName | packages.NeedTypes | packages.NeedImports | packages.NeedDeps}, "./...")
	if err != nil || packages.PrintErrors(pkgs) > 0 {
		log.Fatal("the packages do not load: ", err)
	}
	snapshot, err := os.ReadFile(snapshotFile)
	if err != nil {
		log.Fatal(err)
	}
	w := &writer{imports: importsOf(string(snapshot))}
	for _, p := range pkgs {
		if p.Name == "main" || strings.Contains(p.PkgPath, "/internal/") {
			continue // no program can import it
		}
		w.packageOf(p.Types)
	}
	source, err := appendVersion(string(snapshot), os.Args[1], w.imports, w.body.String()+w.constants.String()+w.tags.String())
	if err != nil {
		log.Fatal(err)
	}
	if err := os.WriteFile(snapshotFile, source, 0o644); err != nil {
		log.Fatal(err)
	}
}

type writer struct {
	imports               map[string]string // name by path
	body, constants, tags bytes.Buffer
}

func (w *writer) name(p *types.Package) string {
	if w.imports[p.Path()] == "" {
		name := p.Name()
		for _, taken := range w.imports {
			if taken == name {
				name = path.Base(path.Dir(p.Path())) + p.Name()
			}
		}
		w.imports[p.Path()] = strings.ReplaceAll(name, "-", "")
	}
	return w.imports[p.Path()]
}

func (w *writer) text(t types.Type) string { return types.TypeString(t, w.name) }

// nameable reports whether another package can name the type.
func nameable(t types.Type) bool {
	s := types.TypeString(t, func(p *types.Package) string { return "\x00" })
	for i, part := range strings.Split(s, "\x00.") {
		if i > 0 && (part == "" || part[0] < 'A' || part[0] > 'Z') {
			return false
		}
	}
	return !strings.Contains(s, "invalid type")
}

func (w *writer) packageOf(p *types.Package) {
	scope := p.Scope()
	for _, name := range scope.Names() {
		object := scope.Lookup(name)
		if !object.Exported() {
			continue
		}
		as := w.name(p) + "." + name
		switch o := object.(type) {
		case *types.Const:
			if !nameable(o.Type()) {
				continue
			}
			w.constant(as, o)
		case *types.Var:
			if nameable(o.Type()) {
				fmt.Fprintf(&w.body, "var _ *%s = &%s\n", w.text(o.Type()), as)
			}
		case *types.Func:
			w.function(as, o.Signature())
		case *types.TypeName:
			w.typeOf(as, o)
		}
	}
}

func (w *writer) constant(as string, o *types.Const) {
	value := o.Val().ExactString()
	if o.Val().Kind() == constant.Float {
		f, _ := constant.Float64Val(o.Val())
		value = strconv.FormatFloat(f, 'g', -1, 64)
	}
	if basic, ok := o.Type().Underlying().(*types.Basic); ok && basic.Info()&types.IsUntyped != 0 {
		fmt.Fprintf(&w.constants, "same(t, %q, %s, %s)\n", as, as, value)
		return
	}
	fmt.Fprintf(&w.constants, "same[%s](t, %q, %s, %s)\n", w.text(o.Type()), as, as, value)
}

// filled returns placeholder type arguments, or false if a parameter is constrained.
func filled(parameters *types.TypeParamList) ([]types.Type, bool) {
	var arguments []types.Type
	for p := range parameters.TypeParams() {
		if !p.Constraint().Underlying().(*types.Interface).Empty() {
			return nil, false
		}
		arguments = append(arguments, types.Typ[types.Int])
	}
	return arguments, true
}

func (w *writer) function(as string, s *types.Signature) {
	if s.TypeParams().Len() > 0 {
		arguments, ok := filled(s.TypeParams())
		if !ok {
			return
		}
		t, err := types.Instantiate(nil, s, arguments, false)
		if err != nil {
			return
		}
		s, as = t.(*types.Signature), as+"["+strings.TrimSuffix(strings.Repeat("int,", len(arguments)), ",")+"]"
	}
	if nameable(s) {
		fmt.Fprintf(&w.body, "var _ %s = %s\n", w.text(s), as)
	}
}

func (w *writer) typeOf(as string, o *types.TypeName) {
	t := types.Unalias(o.Type())
	if named, ok := t.(*types.Named); ok && named.TypeParams().Len() > 0 {
		arguments, ok := filled(named.TypeParams())
		if !ok {
			return
		}
		instance, err := types.Instantiate(nil, named, arguments, false)
		if err != nil {
			return
		}
		t, as = instance, as+"["+strings.TrimSuffix(strings.Repeat("int,", len(arguments)), ",")+"]"
	}
	if iface, ok := t.Underlying().(*types.Interface); ok {
		w.implemented(as, iface)
		return
	}
	fmt.Fprintf(&w.body, "var _ *%s\n", as)
	if s, ok := t.Underlying().(*types.Struct); ok {
		for i := range s.NumFields() {
			f := s.Field(i)
			if !f.Exported() || !nameable(f.Type()) {
				continue
			}
			fmt.Fprintf(&w.body, "var _ *%s = &new(%s).%s\n", w.text(f.Type()), as, f.Name())
			if s.Tag(i) != "" {
				fmt.Fprintf(&w.tags, "tagged(t, *new(%s), %q, %q)\n", as, f.Name(), s.Tag(i))
			}
		}
	}
	for method := range types.NewMethodSet(types.NewPointer(t)).Methods() {
		f := method.Obj().(*types.Func)
		s := f.Signature()
		if !f.Exported() || !nameable(s) {
			continue
		}
		parameters := []*types.Var{types.NewParam(0, nil, "", types.NewPointer(t))}
		for v := range s.Params().Variables() {
			parameters = append(parameters, types.NewParam(0, nil, "", v.Type()))
		}
		expression := types.NewSignatureType(nil, nil, nil, types.NewTuple(parameters...), s.Results(), s.Variadic())
		fmt.Fprintf(&w.body, "var _ %s = (*%s).%s\n", w.text(expression), as, f.Name())
	}
}

// implemented asserts that a user's type with today's methods implements the interface.
func (w *writer) implemented(as string, iface *types.Interface) {
	fmt.Fprintf(&w.body, "var _ %s\n", as)
	for m := range iface.Methods() {
		if !m.Exported() || !nameable(m.Signature()) {
			return
		}
	}
	if !iface.IsMethodSet() || iface.NumMethods() == 0 {
		return
	}
	var methods []string
	for m := range iface.Methods() {
		methods = append(methods, m.Name()+strings.TrimPrefix(w.text(m.Signature()), "func"))
	}
	fmt.Fprintf(&w.body, "var _ %s = interface{ %s }(nil)\n", as, strings.Join(methods, "; "))
}
