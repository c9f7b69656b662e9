// Package mirror names images as testcontainers does with a Docker Hub prefix
// (TESTCONTAINERS_HUB_IMAGE_NAME_PREFIX, or the property hub.image.name.prefix).
package mirror

import (
	"path"
	"strings"

	"github.com/testcontainers/testcontainers-go"
)

// A Prefix goes before the names of Docker Hub's images. It may be empty.
type Prefix string

// Configured returns the user's prefix.
func Configured() Prefix { return Prefix(testcontainers.ReadConfig().Config.HubImageNamePrefix) }

// Apply returns the image that testcontainers runs when it is given ref.
func (p Prefix) Apply(ref string) string {
	if p == "" || hasRegistry(ref) {
		return ref
	}
	return path.Join(string(p), ref)
}

// ForRun returns what to give testcontainers so that it runs a result of Apply. It would add a prefix without a
// registry a second time.
func (p Prefix) ForRun(ref string) string {
	if p == "" || hasRegistry(ref) {
		return ref
	}
	return strings.TrimPrefix(ref, path.Clean(string(p))+"/")
}

// hasRegistry reports whether ref names a registry other than the default.
func hasRegistry(ref string) bool {
	host, _, found := strings.Cut(ref, "/")
	return found && strings.ContainsAny(host, ".:") && !strings.EqualFold(host, "docker.io")
}
