package memberbytes

import "testing"

func TestOriginOfReleasedNotes(t *testing.T) {
	const (
		note           = " groupkit.id=M3UU6gQtPaxA" // of the offset 7 in the cluster "a"
		withoutCluster = " groupkit.id=-0ZKygQtPaxA"
	)
	topic := [16]byte{1}
	for name, c := range map[string]struct {
		at       TopicOffset
		metadata string
		want     Origin
	}{
		"unchanged":                    {TopicOffset{"a", topic, 7}, note, LocalOrigin},
		"the writer had no cluster ID": {TopicOffset{"a", topic, 7}, withoutCluster, LocalOrigin},
		"the reader has no topic ID":   {TopicOffset{"a", [16]byte{}, 7}, note, LocalOrigin},
		"the reader has no cluster ID": {TopicOffset{"", topic, 7}, note, UnknownOrigin},
		"no note":                      {TopicOffset{"a", topic, 7}, "", UnknownOrigin},
		"another cluster":              {TopicOffset{"b", topic, 7}, note, ForeignOrigin},
		"a translated offset":          {TopicOffset{"a", topic, 8}, note, ForeignOrigin},
		"a recreated topic":            {TopicOffset{"a", [16]byte{2}, 7}, note, ForeignOrigin},
	} {
		if got := c.at.Origin(c.metadata); got != c.want {
			t.Errorf("%s: got the origin %d, want %d", name, got, c.want)
		}
	}
}
