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

// name returns the name under which the test imports p. If the name is taken, it gets the parent directory as a prefix.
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
	// Print each package as NUL, so that every part after the first begins with the name of a type.
	s := types.TypeString(t, func(p *types.Package) string { return "\x00" })
	for i, part := range strings.Split(s, "\x00.") {
		isExported := part != "" && 'A' <= part[0] && part[0] <= 'Z'
		if i > 0 && !isExported {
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
		qualified := w.name(p) + "." + name
		switch o := object.(type) {
		case *types.Const:
			if !nameable(o.Type()) {
				continue
			}
			w.constant(qualified, o)
		case *types.Var:
			if nameable(o.Type()) {
				fmt.Fprintf(&w.body, "var _ *%s = &%s\n", w.text(o.Type()), qualified)
			}
		case *types.Func:
			w.function(qualified, o.Signature())
		case *types.TypeName:
			w.typeOf(qualified, o)
		}
	}
}

func (w *writer) constant(qualified string, o *types.Const) {
	value := o.Val().ExactString()
	if o.Val().Kind() == constant.Float {
		f, _ := constant.Float64Val(o.Val())
		value = strconv.FormatFloat(f, 'g', -1, 64)
	}
	if basic, ok := o.Type().Underlying().(*types.Basic); ok && basic.Info()&types.IsUntyped != 0 {
		fmt.Fprintf(&w.constants, "same(t, %q, %s, %s)\n", qualified, qualified, value)
		return
	}
	fmt.Fprintf(&w.constants, "same[%s](t, %q, %s, %s)\n", w.text(o.Type()), qualified, qualified, value)
}

// placeholderArguments returns int for each type parameter, or false if a parameter is constrained.
func placeholderArguments(parameters *types.TypeParamList) ([]types.Type, bool) {
	var arguments []types.Type
	for p := range parameters.TypeParams() {
		if !p.Constraint().Underlying().(*types.Interface).Empty() {
			return nil, false
		}
		arguments = append(arguments, types.Typ[types.Int])
	}
	return arguments, true
}

// typeArgumentList returns the source text of n placeholder arguments, such as "[int,int]".
func typeArgumentList(n int) string {
	return "[" + strings.TrimSuffix(strings.Repeat("int,", n), ",") + "]"
}

func (w *writer) function(qualified string, s *types.Signature) {
	if s.TypeParams().Len() > 0 {
		arguments, ok := placeholderArguments(s.TypeParams())
		if !ok {
			return
		}
		t, err := types.Instantiate(nil, s, arguments, false)
		if err != nil {
			return
		}
		s = t.(*types.Signature)
		qualified += typeArgumentList(len(arguments))
	}
	if nameable(s) {
		fmt.Fprintf(&w.body, "var _ %s = %s\n", w.text(s), qualified)
	}
}

func (w *writer) typeOf(qualified string, o *types.TypeName) {
	t := types.Unalias(o.Type())
	if named, ok := t.(*types.Named); ok && named.TypeParams().Len() > 0 {
		arguments, ok := placeholderArguments(named.TypeParams())
		if !ok {
			return
		}
		instance, err := types.Instantiate(nil, named, arguments, false)
		if err != nil {
			return
		}
		t = instance
		qualified += typeArgumentList(len(arguments))
	}
	if iface, ok := t.Underlying().(*types.Interface); ok {
		w.implemented(qualified, iface)
		return
	}
	fmt.Fprintf(&w.body, "var _ *%s\n", qualified)
	if s, ok := t.Underlying().(*types.Struct); ok {
		w.fields(qualified, s)
	}
	w.methods(qualified, t)
}

// fields asserts the type and tag of each exported field.
func (w *writer) fields(qualified string, s *types.Struct) {
	for i := range s.NumFields() {
		f := s.Field(i)
		if !f.Exported() || !nameable(f.Type()) {
			continue
		}
		fmt.Fprintf(&w.body, "var _ *%s = &new(%s).%s\n", w.text(f.Type()), qualified, f.Name())
		if s.Tag(i) != "" {
			fmt.Fprintf(&w.tags, "tagged(t, *new(%s), %q, %q)\n", qualified, f.Name(), s.Tag(i))
		}
	}
}

// methods asserts the signature of each exported method, as a method expression.
func (w *writer) methods(qualified string, t types.Type) {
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
		fmt.Fprintf(&w.body, "var _ %s = (*%s).%s\n", w.text(expression), qualified, f.Name())
	}
}

// implemented asserts that a user's type with today's methods implements the interface.
func (w *writer) implemented(qualified string, iface *types.Interface) {
	fmt.Fprintf(&w.body, "var _ %s\n", qualified)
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
	fmt.Fprintf(&w.body, "var _ %s = interface{ %s }(nil)\n", qualified, strings.Join(methods, "; "))
}
