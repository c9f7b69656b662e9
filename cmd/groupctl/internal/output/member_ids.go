package output

import "github.com/groupkit/groupkit/internal/memberid"

// ShortID truncates the UUIDs in a member ID.
func ShortID(id string) string { return memberid.Compact(id) }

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
func IsClassicID(id string) bool { return memberid.IsClassic(id) }
