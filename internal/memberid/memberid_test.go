package memberid

import "testing"

func TestIsShortForAcceptsBothFormsOfAStreamsID(t *testing.T) {
	const id = "app-7285a6c3-b5c0-4f28-b590-f2588575f5f6-StreamThread-1-consumer-310c3349-77fe-4156-9d32-602b2dead304"
	for name, want := range map[string]bool{
		"app-7285a6c3-b5c0-4f28-b590-f2588575f5f6-StreamThread-1-consumer-310c3349": true,

		"app-7285a6c3...StreamThread-1-consumer-310c3349": true,
		"app-7285a6c3...StreamThread-2-consumer-310c3349": false,
		"app-7285a6c3": false,
	} {
		if got := IsShortFor(name, id); got != want {
			t.Errorf("%s: got %v, want %v", name, got, want)
		}
	}
}
