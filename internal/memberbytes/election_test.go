package memberbytes

import (
	"errors"
	"reflect"
	"strings"
	"testing"
)

func TestElectionMessagesAreValidated(t *testing.T) {
	const ok = ""
	for name, c := range map[string]struct {
		data, wants string
		why         string
	}{
		"a leader":                   {`{"number":7,"leader":"a","payload":"eA=="}`, "a", ok},
		"no leader":                  {`{"number":7}`, "", ok},
		"unknown field":              {` {"number":7,"leader":"a","mood":"fine"}`, "a", ok},
		"empty":                      {``, "", "empty assignment"},
		"null":                       {`null`, "", "not a JSON object"},
		"a list":                     {`[]`, "", "not a JSON object"},
		"a consumer's assignment":    {"\x00\x00\x00\x00\x00\x00", "", "not a JSON object"},
		"truncated":                  {`{"number":7,"leader":"a"`, "", "cannot decode"},
		"more than one":              {`{"number":7}{"number":8}`, "", "cannot decode"},
		"number is a string":         {`{"number":"7"}`, "", "cannot decode"},
		"a number that is too large": {`{"number":9223372036854775808}`, "", "cannot decode"},
		"a negative number":          {`{"number":-1}`, "", "invalid election result"},
		"a leader without a number":  {`{"leader":"a"}`, "", "invalid election result"},
		"an id that is too long":     {`{"number":7,"leader":"` + strings.Repeat("a", MaxElectionMemberID+1) + `"}`, "", "the limit is 1024"},
		"a payload that is too long": {`{"number":7,"payload":"` + strings.Repeat("AAAA", MaxElectionPayload/3+1) + `"}`, "", "the limit is 1024"},
		"oversized message":          {`{"number":7,"mood":"` + strings.Repeat("a", maxElection) + `"}`, "", "larger than"},
	} {
		v, err := ParseVerdict([]byte(c.data))
		switch {
		case c.why == ok && (err != nil || v.Leader != c.wants):
			t.Errorf("%s: got %+v, %v; want leader %q", name, v, err, c.wants)
		case c.why != ok && (err == nil || !strings.Contains(err.Error(), c.why) || !reflect.DeepEqual(v, Verdict{})):
			t.Errorf("%s: got %+v, %v; want a zero Verdict and an error containing %q", name, v, err, c.why)
		}
	}
	if _, err := ParseVerdict(nil); !errors.Is(err, ErrUntold) {
		t.Errorf("got %v, want ErrUntold", err)
	}
	for _, data := range []string{"", "null", `{"last":{"number":-1}}`, `{"last":{"leader":"a"}}`, `{"priority":2147483648}`} {
		if c, err := ParseCandidacy([]byte(data)); err == nil {
			t.Errorf("ParseCandidacy(%q) = %+v, want an error", data, c)
		}
	}
}

// Accepted messages must be within their limits, and must survive a round trip.
func FuzzElection(f *testing.F) {
	f.Add(Candidacy{Candidate: true, Priority: -3, Payload: []byte("x"), Last: Ballot{Number: 5, Leader: "a", Clean: true}, Holds: true}.Encode())
	f.Add(Verdict{Ballot: Ballot{Number: 5, Leader: "b"}, Yields: true, Priority: 2, Payload: []byte("10.0.0.7:8080")}.Encode())
	f.Add([]byte{1, 2, 3})
	f.Add([]byte(`{"number":9223372036854775807,"leader":"\ud800"}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		if v, err := ParseVerdict(data); err == nil {
			if v.Number < 0 || len(v.Leader) > MaxElectionMemberID || len(v.Payload) > MaxElectionPayload {
				t.Errorf("got %+v, want all fields within their limits", v)
			}
			if back, err := ParseVerdict(v.Encode()); err != nil || back.Ballot != v.Ballot || string(back.Payload) != string(v.Payload) {
				t.Errorf("round trip: want %+v, got %+v, %v", v, back, err)
			}
		}
		if c, err := ParseCandidacy(data); err == nil {
			if c.Last.Number < 0 || len(c.Last.Leader) > MaxElectionMemberID || len(c.Payload) > MaxElectionPayload {
				t.Errorf("got %+v, want all fields within their limits", c)
			}
			if back, err := ParseCandidacy(c.Encode()); err != nil || back.Last != c.Last || back.Priority != c.Priority || string(back.Payload) != string(c.Payload) {
				t.Errorf("round trip: want %+v, got %+v, %v", c, back, err)
			}
		}
	})
}
