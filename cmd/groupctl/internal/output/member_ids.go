package output

import (
	"regexp"
	"strings"
	"unicode"
)

var (
	// classicID matches a member ID of the classic protocol: the client or instance ID, followed by a
	// UUID from the coordinator.
	classicID = regexp.MustCompile(`^(.+-[0-9a-f]{8})(?:-?[0-9a-f]{4}){3}-?[0-9a-f]{12}$`)
	// randomID matches a client-generated member ID (KIP-848): a UUID in base64.
	randomID = regexp.MustCompile(`^[A-Za-z0-9_-]{22}(==)?$`)
)

// ShortID truncates the UUID in a member ID. The result is a prefix of the ID, so it can be used to
// search logs.
func ShortID(id string) string {
	if parts := classicID.FindStringSubmatch(id); parts != nil {
		return parts[1]
	}
	random := randomID.MatchString(id) && strings.ContainsFunc(id, unicode.IsUpper) && strings.ContainsFunc(id, unicode.IsLower) && strings.ContainsFunc(id, unicode.IsDigit)
	if random {
		return id[:8]
	}
	return id
}

// ShortIDs returns a function that formats member IDs. It shortens an ID unless that would make it
// ambiguous among ids.
func ShortIDs(ids []string) func(id string) string {
	owners := make(map[string]string, len(ids)) // the full ID, or "" if ambiguous
	for _, id := range ids {
		short := ShortID(id)
		if other, taken := owners[short]; taken && other != id {
			owners[short] = ""
		} else {
			owners[short] = id
		}
	}
	return func(id string) string {
		short := ShortID(id)
		if of, known := owners[short]; known && of != id {
			return Name(id)
		}
		return Name(short)
	}
}

// IsClassicID reports whether id has the form of a member ID of the classic protocol.
func IsClassicID(id string) bool { return classicID.MatchString(id) }
