package main

import (
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"unicode"
)

// addresses returns the brokers that are named, without blanks, empty ones, and the protocol
// that may stand before an address, as in SASL_SSL://kafka-1:9092. Kafka's clients pass over
// that too: security.protocol counts.
func addresses(named []string) ([]string, error) {
	var seeds []string
	for _, seed := range named {
		seed = strings.TrimSpace(seed)
		if seed == "" {
			continue
		}
		address := withoutProtocol(seed)
		if !isAddress(address) {
			return nil, &usageError{fmt.Sprintf("invalid address %q: use host:port", seed)}
		}
		seeds = append(seeds, address)
	}
	return seeds, nil
}

func withoutProtocol(seed string) string {
	protocol, address, found := strings.Cut(seed, "://")
	isOther := func(r rune) bool {
		return r > unicode.MaxASCII || !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("-%._", r)
	}
	if _, _, err := net.SplitHostPort(address); !found || err != nil || strings.ContainsFunc(protocol, isOther) {
		return seed
	}
	return address
}

// isAddress says whether a broker can be dialed at an address. The port may be
// left out, which means 9092.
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
	if err != nil || bracketed && !isIP(host) {
		return false
	}
	number, err := strconv.ParseUint(port, 10, 16)
	return err == nil && number > 0 && (isHost(host) || isIP(host))
}

// isHost says whether a name can be that of a host. Nothing else may pass, as addresses are
// shown in messages: in a list of brokers with a comma or backslash too many, the next
// property follows, which may hold a password.
func isHost(name string) bool {
	return name != "" && !strings.ContainsFunc(name, func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsMark(r) && !unicode.IsDigit(r) && !strings.ContainsRune("-_.", r)
	})
}
