package simulate

// A storedToken follows the fencing token in one partition's commit metadata. While the partition has two owners,
// the earlier one can overwrite the later one's token, because Kafka has no conditional commit.
type storedToken struct {
	byHost map[string]int64 // the token of each host's last commit
	host   string           // of the last commit

	// The token that is overwritten, or 0, and the lower token that has replaced it.
	erased, replacement int64
	erasedHost          string
}

// commit records the token of a commit. overlaps reports whether the host may overlap with another.
func (s *storedToken) commit(host string, token int64, overlaps func(other string) bool) {
	current := s.byHost[s.host]
	isEarlierOwner := token > 0 && token < current && token == s.byHost[host]
	switch {
	case isEarlierOwner && overlaps(s.host):
		s.erased = current
		s.erasedHost = s.host
		s.replacement = token
	case host == s.erasedHost && token >= s.erased:
		s.erased = 0
	}
	s.byHost[host] = token
	s.host = host
}

// excuses reports whether a new owner could not know that its token fails to exceed the highest one.
func (s *storedToken) excuses(token, highest int64) bool {
	return highest <= s.erased && token > s.replacement
}
