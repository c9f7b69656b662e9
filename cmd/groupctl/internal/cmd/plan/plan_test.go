package plan

import (
	"reflect"
	"testing"

	"github.com/groupkit/groupkit/assign"
)

func TestPinFlags(t *testing.T) {
	for text, want := range map[string]assign.Pin{
		"t=instance:i":              {Topic: "t", Instance: "i"},
		"t=label:tier=gold":         {Topic: "t", Label: "tier=gold"},
		"t:0,2-4=instance:i:j=k":    {Topic: "t", Partitions: []int32{0, 2, 3, 4}, Instance: "i:j=k"},
		"orders.eu:7=label:a=b=c:d": {Topic: "orders.eu", Partitions: []int32{7}, Label: "a=b=c:d"},
	} {
		if got, ok := parsePin(text); !ok || !reflect.DeepEqual(got, want) {
			t.Errorf("parsePin(%q) = %+v, %v, want %+v", text, got, ok, want)
		}
	}
}

func TestMovesText(t *testing.T) {
	from := func(ids ...string) (moves []assign.Move) {
		for _, id := range ids {
			moves = append(moves, assign.Move{From: id, To: "x"})
		}
		return moves
	}
	for _, test := range []struct {
		moves []assign.Move
		moved int
		want  string
	}{
		{nil, 0, "nothing moves"},
		{from(""), 0, "nothing moves"},
		{from("a"), 1, "1 partition moves"},
		{from("a", "b", "left"), 2, "2 partitions move, 1 partition is taken over"},
		{from("left", "left"), 0, "2 partitions are taken over"},
	} {
		if got := movesText(test.moves, test.moved); got != test.want {
			t.Errorf("%v: %s, want %s", test.moves, got, test.want)
		}
	}
}

func TestFindMember(t *testing.T) {
	const a, b = "w-310c3349-77fe-4156-9d32-602b2dead304", "w-310c3349-77fe-4156-9d32-602b2dead305"
	members := []assign.Member{{ID: a}, {ID: b}, {ID: "x-410c3349-77fe-4156-9d32-602b2dead304", Instance: "x"}}
	for who, want := range map[string]int{a: 0, b: 1, "w-310c3349": -1, "x-410c3349": 2, "x": 2, "y": -1, "": -1} {
		if got, several := findMember(members, who); got != want || several != (who == "w-310c3349") {
			t.Errorf("%q is member %d (of several: %v), want %d", who, got, several, want)
		}
	}
}
