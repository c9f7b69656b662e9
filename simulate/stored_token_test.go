package simulate

import "testing"

func TestFencingTokenIsExcusedOnlyWhileAnEarlierOwnerHasErasedIt(t *testing.T) {
	type commit struct {
		host  string
		token int64
	}
	overwritten := []commit{{"a", 5}, {"b", 6}, {"a", 5}}
	for name, c := range map[string]struct {
		commits  []commit
		overlaps bool
		token    int64 // of the next owner; the highest is 6
		want     bool
	}{
		"overwritten":                   {overwritten, true, 6, true},
		"without an overlap":            {overwritten, false, 6, false},
		"the stored token is ignored":   {overwritten, true, 5, false},
		"restored":                      {[]commit{{"a", 5}, {"b", 6}, {"a", 5}, {"b", 6}}, true, 6, false},
		"a new owner claims too low":    {[]commit{{"b", 6}, {"a", 5}}, true, 6, false},
		"a new owner drops the token":   {[]commit{{"b", 6}, {"a", 0}}, true, 6, false},
		"a higher token was not erased": {[]commit{{"a", 4}, {"b", 5}, {"a", 4}}, true, 6, false},
	} {
		s := storedToken{byHost: map[string]int64{}}
		for _, commit := range c.commits {
			s.commit(commit.host, commit.token, func(string) bool { return c.overlaps })
		}
		if got := s.excuses(c.token, 6); got != c.want {
			t.Errorf("%s: got excused %t, want %t", name, got, c.want)
		}
	}
}
