package connection

import (
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
)

// ParseAddresses validates broker addresses, and drops whitespace, empty entries and protocol
// prefixes such as SASL_SSL://. Kafka's clients ignore the prefix too, in favor of security.protocol.
func ParseAddresses(named []string) ([]string, error) {
	// Checked first, because a comma in a password splits it over several entries.
	if slices.ContainsFunc(named, func(seed string) bool { return strings.Contains(seed, "@") }) {
		return nil, exit.Usagef("invalid address with an @: use host:port, and pass credentials with --sasl, --user and --password-file")
	}
	var seeds []string
	for _, seed := range named {
		seed = strings.TrimSpace(seed)
		if seed == "" {
			continue
		}
		address := withoutProtocol(seed)
		if !isAddress(address) {
			return nil, exit.Usagef("invalid address %q: use host:port", seed)
		}
		seeds = append(seeds, address)
	}
	return seeds, nil
}

func withoutProtocol(seed string) string {
	protocol, address, found := strings.Cut(seed, "://")
	isOther := func(r rune) bool {
		isAllowed := unicode.IsLetter(r) || unicode.IsDigit(r) || strings.ContainsRune("-%._", r)
		return r > unicode.MaxASCII || !isAllowed
	}
	if _, _, err := net.SplitHostPort(address); !found || err != nil || strings.ContainsFunc(protocol, isOther) {
		return seed
	}
	return address
}

// isAddress reports whether address is host or host:port. The default port is 9092.
func isAddress(address string) bool {
	isIP := func(s string) bool { _, err := netip.ParseAddr(s); return err == nil }
	inside, bracketed := strings.CutPrefix(address, "[")
	switch {
	case isIP(address):
		return true
	case !strings.Contains(address, ":"):
		return isHost(address)
	case bracketed && strings.HasSuffix(inside, "]"):
		return isIP(strings.TrimSuffix(inside, "]"))
	}
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return false
	}
	if bracketed && !isIP(host) {
		return false
	}
	number, err := strconv.ParseUint(port, 10, 16)
	return err == nil && number > 0 && (isHost(host) || isIP(host))
}

// isHost reports whether name is a valid host name. It is strict because addresses appear in error
// messages: after a stray comma or backslash, a broker list runs into the next property, which may
// hold a password.
func isHost(name string) bool {
	return name != "" && !strings.ContainsFunc(name, func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsMark(r) && !unicode.IsDigit(r) && !strings.ContainsRune("-_.", r)
	})
}
