package group

import (
	"testing"
	"time"

	"github.com/groupkit/groupkit/inspect/act"
)

func TestUndoFileNameOnEachPlatform(t *testing.T) {
	for _, test := range []struct{ goos, group, want string }{
		{"linux", "app::a b/c", "app::a%20b%2Fc"},
		{"darwin", "aux.orders", "aux.orders"},
		{"windows", "console.orders-1", "console.orders-1"},
		{"windows", "app::consumer", "app_3A_3Aconsumer"},
		{"windows", `<>"/\|?*%$`, "_3C_3E_22_2F_5C_7C_3F_2A_25_24"},
		{"windows", "aux.orders", "_aux.orders"},
	} {
		saved := act.SavedOffsets{Group: test.group, SavedAt: time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)}
		if got, want := defaultUndoFile(test.goos, saved), test.want+"-20260102T030405.000Z.json"; got != want {
			t.Errorf("%s: got %s, want %s", test.goos, got, want)
		}
	}
}
