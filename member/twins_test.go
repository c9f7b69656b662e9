package member

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/groupkit/groupkit/member/internal/consume"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/monitor"
)

// Several public types have a twin in a component, which cannot import this package. These tests keep
// each pair equal.

// sources parses the non-test files of a directory.
func sources(t *testing.T, dir string) (files []*ast.File) {
	t.Helper()
	paths, _ := filepath.Glob(filepath.Join(dir, "*.go"))
	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, file)
	}
	return files
}

// constants returns the exported constants of a type as "Name = value", sorted and without the prefix.
func constants(files []*ast.File, typeName, prefix string) (list []string) {
	for _, file := range files {
		for _, decl := range file.Decls {
			block, ok := decl.(*ast.GenDecl)
			if !ok || block.Tok != token.CONST {
				continue
			}
			var explicit *ast.ValueSpec // the last one with a value, which later ones repeat
			for i, spec := range block.Specs {
				spec := spec.(*ast.ValueSpec)
				if len(spec.Values) > 0 {
					explicit = spec
				}
				if name := spec.Names[0]; name.IsExported() && explicit.Type != nil && types.ExprString(explicit.Type) == typeName {
					value := strings.ReplaceAll(types.ExprString(explicit.Values[0]), "iota", strconv.Itoa(i))
					list = append(list, strings.TrimPrefix(name.Name, prefix)+" = "+value)
				}
			}
		}
	}
	slices.Sort(list)
	return list
}

func TestTwinsHaveTheSameConstants(t *testing.T) {
	public := sources(t, ".")
	for _, c := range []struct{ name, prefix, component, twin string }{
		{"EventKind", "Event", "events", "Kind"},
		{"State", "", "events", "State"},
		{"CauseKind", "", "events", "CauseKind"},
		{"Outcome", "Outcome", "monitor", "Outcome"},
		{"Blocker", "Blocked", "blocked", "Blocker"},
		{"Decision", "", "consume", "Decision"},
		{"StallAction", "", "consume", "StallAction"},
	} {
		got, want := constants(public, c.name, c.prefix), constants(sources(t, "internal/"+c.component), c.twin, "")
		if len(got) == 0 || !slices.Equal(got, want) {
			t.Errorf("%s: got %v, want %v as in %s.%s", c.name, got, want, c.component, c.twin)
		}
	}
}

// fields describes the fields of a struct, by kind instead of type because their types may be twins too.
func fields[T any]() (list []string) {
	for field := range reflect.TypeFor[T]().Fields() {
		list = append(list, fmt.Sprint(field.Name, " ", field.Type.Kind(), " ", field.Tag))
	}
	slices.Sort(list)
	return list
}

func wantSameFields[Public, Twin any](t *testing.T) {
	t.Helper()
	if got, want := fields[Public](), fields[Twin](); !slices.Equal(got, want) {
		t.Fatalf("%T: got fields %q, want %q as in %T", *new(Public), got, want, *new(Twin))
	}
}

// fill sets v to a value other than zero.
func fill(v reflect.Value) {
	switch v.Kind() {
	case reflect.Bool:
		v.SetBool(true)
	case reflect.String:
		v.SetString("x")
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0))
	case reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
	case reflect.Interface:
		v.Set(reflect.ValueOf(errors.New("x")))
	case reflect.Struct:
		if at, ok := v.Addr().Interface().(*time.Time); ok {
			*at = time.Unix(1, 0)
		} else {
			fill(v.Field(0))
		}
	default:
		v.Set(reflect.ValueOf(7).Convert(v.Type()))
	}
}

// wantCarried converts twins that have one field set, and checks that exactly that field arrives.
func wantCarried[Public, Twin any](t *testing.T, convert func(Twin) Public) {
	t.Helper()
	wantSameFields[Public, Twin](t)
	for set := range reflect.TypeFor[Twin]().Fields() {
		from := reflect.New(reflect.TypeFor[Twin]()).Elem()
		fill(from.FieldByName(set.Name))
		for field, got := range reflect.ValueOf(convert(from.Interface().(Twin))).Fields() {
			if want := from.FieldByName(field.Name); got.IsZero() != want.IsZero() || fmt.Sprint(got) != fmt.Sprint(want) {
				t.Errorf("%s with %s set: got %s = %v, want %v", from.Type(), set.Name, field.Name, got, want)
			}
		}
	}
}

func TestConversionsCarryEveryField(t *testing.T) {
	wantCarried(t, newEvent)
	wantCarried(t, newRebalance)
	wantCarried(t, func(c events.Cause) Cause { return newCauses([]events.Cause{c})[0] })
	wantCarried(t, func(c monitor.Call) (got HandlerCall) {
		monitorDone(func(c HandlerCall) { got = c }).Report(c)
		return got
	})
}

// Member.Partitions takes its input from a live consumer, so this test reads its source.
func TestPartitionStatusCarriesEveryField(t *testing.T) {
	wantSameFields[PartitionStatus, consume.Status](t)
	values := make(map[string]string)
	for _, file := range sources(t, ".") {
		for node := range ast.Preorder(file) {
			if literal, ok := node.(*ast.CompositeLit); ok && literal.Type != nil && types.ExprString(literal.Type) == "PartitionStatus" {
				for _, element := range literal.Elts {
					pair := element.(*ast.KeyValueExpr)
					values[types.ExprString(pair.Key)] = types.ExprString(pair.Value)
				}
			}
		}
	}
	for field := range reflect.TypeFor[PartitionStatus]().Fields() {
		if got := values[field.Name]; !strings.HasSuffix(strings.TrimSuffix(got, ")"), "."+field.Name) {
			t.Errorf("got %s: %q in the conversion, want the twin's field of that name", field.Name, got)
		}
	}
}
