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

// optionsOf returns the rows in a section of the page, by option name.
func optionsOf(t *testing.T, part string) map[string]option {
	t.Helper()
	rows := make(map[string]option)
	for _, match := range optionRow.FindAllStringSubmatch(part, -1) {
		cells := strings.Split(match[2], "|")
		for i := range cells {
			cells[i] = strings.TrimSpace(cells[i])
		}
		if _, twice := rows[match[1]]; twice {
			t.Errorf("%s has two rows, want one", match[1])
		}
		row := option{}
		if len(cells) == 4 {
			row = option{kip848: cells[2], also: cells[3]}
		}
		rows[match[1]] = row
	}
	return rows
}

// fields returns the exported fields of a struct, including those of embedded structs.
func fields(of reflect.Type) (names []string) {
	for _, field := range reflect.VisibleFields(of) {
		if field.IsExported() && !field.Anonymous {
			names = append(names, field.Name)
		}
	}
	return names
}

// Each field of member.Config, HooksConfig and ElectionConfig needs a row in configuration.md, with its
// default, its purpose, and whether it works with KIP-848.
func TestEveryOptionHasARow(t *testing.T) {
	page, err := os.ReadFile("reference/configuration.md")
	if err != nil {
		t.Fatal(err)
	}
	ofMember, ofElect, found := strings.Cut(string(page), "\n## Election options\n")
	if !found {
		t.Fatal("configuration.md has no section \"Election options\", want one")
	}
	rows, alone := optionsOf(t, ofMember), optionsOf(t, ofElect)
	hooks, elect := fields(reflect.TypeFor[member.HooksConfig]()), fields(reflect.TypeFor[member.ElectionConfig]())
	for _, name := range fields(reflect.TypeFor[member.Config]()) {
		row, found := rows[name]
		if !found {
			t.Errorf("member.Config.%s has no row in configuration.md; add one", name)
			continue
		}
		if works := !rejectedOnKIP848(t, name); works != strings.HasPrefix(row.kip848, "yes") || !works != strings.HasPrefix(row.kip848, "no") {
			t.Errorf("configuration.md says %q for %s with KIP-848, want it to agree with member.New, which accepts it: %t", row.kip848, name, works)
		}
		for other, names := range map[string][]string{"Hooks": hooks, "Elect": elect} {
			if has, says := slices.Contains(names, name), strings.Contains(row.also, other); has != says {
				t.Errorf("configuration.md lists %s for %q, want it to agree with %s, which has the field: %t", name, row.also, other, has)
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

// rejectedOnKIP848 reports whether New rejects the field together with ConsumerProtocol. The config has no
// topics, so New always fails and lists all problems.
func rejectedOnKIP848(t *testing.T, name string) bool {
	t.Helper()
	cfg := member.Config{GroupProtocol: member.ConsumerProtocol}
	if field := reflect.ValueOf(&cfg).Elem().FieldByName(name); name != "GroupProtocol" && name != "Topics" {
		fill(field)
	}
	_, err := member.New(cfg)
	if err == nil {
		t.Fatalf("New accepted a config with only %s, want an error", name)
	}
	return strings.Contains(err.Error(), "ConsumerProtocol and "+name+",")
}

// fill sets v to a non-zero value.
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
		panic("fill does not support " + v.Kind().String())
	}
}
