package memberbytes

import "strings"

// IsValidTopic reports whether name is a valid topic name (org.apache.kafka.common.internals.Topic).
func IsValidTopic(name string) bool {
	if name == "" || name == "." || name == ".." || len(name) > 249 {
		return false
	}
	return !strings.ContainsFunc(name, func(c rune) bool {
		isLower := 'a' <= c && c <= 'z'
		isUpper := 'A' <= c && c <= 'Z'
		isDigit := '0' <= c && c <= '9'
		return !isLower && !isUpper && !isDigit && c != '.' && c != '_' && c != '-'
	})
}
