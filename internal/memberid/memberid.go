// Package memberid recognizes and shortens the member IDs that coordinators and clients generate.
package memberid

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
	// innerUUID matches a UUID in the middle of an ID, such as the process ID of Kafka Streams.
	innerUUID = regexp.MustCompile(`([0-9a-f]{8})(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}-`)
)

// Compact is like [Short], but also truncates UUIDs in the middle of the ID. Three dots mark each
// such cut.
func Compact(id string) string { return innerUUID.ReplaceAllString(Short(id), "${1}...") }

// IsShortFor reports whether name is the [Short] or [Compact] form of id.
func IsShortFor(name, id string) bool { return name == Short(id) || name == Compact(id) }

// Short truncates the UUID that ends a member ID. The result is a prefix of the ID, so it can be used
// to search logs.
func Short(id string) string {
	if parts := classicID.FindStringSubmatch(id); parts != nil {
		return parts[1]
	}
	random := randomID.MatchString(id) && strings.ContainsFunc(id, unicode.IsUpper) && strings.ContainsFunc(id, unicode.IsLower) && strings.ContainsFunc(id, unicode.IsDigit)
	if random {
		return id[:8]
	}
	return id
}

// IsClassic reports whether id has the form of a member ID of the classic protocol.
func IsClassic(id string) bool { return classicID.MatchString(id) }
