package docs

import (
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/groupkit/groupkit/member"
)

// An option is a row of configuration.md.
type option struct{ kip848, also string }

var optionRow = regexp.MustCompile("(?m)^\\| `(\\w+)` \\|(.*)\\|$")

// optionsOf returns the rows of a part of the page, by the name of the option.
func optionsOf(t *testing.T, part string) map[string]option {
	t.Helper()
	rows := make(map[string]option)
	for _, match := range optionRow.FindAllStringSubmatch(part, -1) {
		cells := strings.Split(match[2], "|")
		for i := range cells {
			cells[i] = strings.TrimSpace(cells[i])
		}
		if _, twice := rows[match[1]]; twice {
			t.Errorf("%s has two rows", match[1])
		}
		row := option{}
		if len(cells) == 4 {
			row = option{kip848: cells[2], also: cells[3]}
		}
		rows[match[1]] = row
	}
	return rows
}

// fields returns the exported fields of a struct, and those of structs in it without a name.
func fields(of reflect.Type) (names []string) {
	for _, field := range reflect.VisibleFields(of) {
		if field.IsExported() && !field.Anonymous {
			names = append(names, field.Name)
		}
	}
	return names
}

// TestEveryOptionHasARow asks who adds a field to member.Config, HooksConfig or ElectionConfig for a row
// in configuration.md: its default, when one wants it, and whether it works on KIP-848.
func TestEveryOptionHasARow(t *testing.T) {
	page, err := os.ReadFile("reference/configuration.md")
	if err != nil {
		t.Fatal(err)
	}
	ofMember, ofElect, found := strings.Cut(string(page), "\n## Election options\n")
	if !found {
		t.Fatal("configuration.md has no part on Elect")
	}
	rows, alone := optionsOf(t, ofMember), optionsOf(t, ofElect)
	hooks, elect := fields(reflect.TypeFor[member.HooksConfig]()), fields(reflect.TypeFor[member.ElectionConfig]())
	for _, name := range fields(reflect.TypeFor[member.Config]()) {
		row, found := rows[name]
		if !found {
			t.Errorf("member.Config.%s has no row in configuration.md; add one", name)
			continue
		}
		if works := !refusedOnKIP848(t, name); works != strings.HasPrefix(row.kip848, "yes") || !works != strings.HasPrefix(row.kip848, "no") {
			t.Errorf("configuration.md says %q of %s on KIP-848, and member.New accepts it there: %t", row.kip848, name, works)
		}
		for other, names := range map[string][]string{"Hooks": hooks, "Elect": elect} {
			if has, says := slices.Contains(names, name), strings.Contains(row.also, other); has != says {
				t.Errorf("configuration.md says that %s is for %q, and %s has it: %t", name, row.also, other, has)
			}
		}
		delete(rows, name)
	}
	for _, name := range elect {
		if _, shared := reflect.TypeFor[member.Config]().FieldByName(name); shared {
			continue
		}
		if _, found := alone[name]; !found {
			t.Errorf("member.ElectionConfig.%s has no row in configuration.md; add one", name)
		}
		delete(alone, name)
	}
	for name := range rows {
		t.Errorf("configuration.md has a row for %s, which member.Config lacks", name)
	}
	for name := range alone {
		t.Errorf("configuration.md has a row for %s, which ElectionConfig lacks, or member.Config has too", name)
	}
}

// refusedOnKIP848 reports whether New refuses a config with the protocol and the field. The config has
// no topics, so that New always fails, and names all that is wrong.
func refusedOnKIP848(t *testing.T, name string) bool {
	t.Helper()
	cfg := member.Config{GroupProtocol: member.ConsumerProtocol}
	if field := reflect.ValueOf(&cfg).Elem().FieldByName(name); name != "GroupProtocol" && name != "Topics" {
		fill(field)
	}
	_, err := member.New(cfg)
	if err == nil {
		t.Fatalf("New accepts a config with nothing but %s", name)
	}
	return strings.Contains(err.Error(), "ConsumerProtocol and "+name+",")
}

// fill sets something that is not zero.
func fill(v reflect.Value) {
	switch v.Kind() {
	case reflect.Bool:
		v.SetBool(true)
	case reflect.String:
		v.SetString("x")
	case reflect.Int, reflect.Int32, reflect.Int64:
		v.SetInt(1)
	case reflect.Float64:
		v.SetFloat(1)
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
	case reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(reflect.Zero(v.Type().Key()), reflect.Zero(v.Type().Elem()))
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
	case reflect.Struct:
		fill(v.Field(0))
	case reflect.Func:
		v.Set(reflect.MakeFunc(v.Type(), func([]reflect.Value) []reflect.Value { return nil }))
	default:
		panic("fill knows no " + v.Kind().String())
	}
}
