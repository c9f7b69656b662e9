package connection

import (
	"fmt"
	"sync"
	"time"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/output"
)

// rereadAfter lets connections that open together share one read, because decrypting a key store is slow.
const rereadAfter = time.Second

// renewing returns a function that yields the last good result of read, or else value. It reports each failure
// once, and is safe for concurrent use.
func renewing[T any](value T, read func() (T, error), report func(error)) func() T {
	var mu sync.Mutex
	var reported string
	readAt := time.Now()
	return func() T {
		mu.Lock()
		defer mu.Unlock()
		if time.Since(readAt) < rereadAfter {
			return value
		}
		renewed, err := read()
		readAt = time.Now()
		switch {
		case err == nil:
			value = renewed
			reported = ""
		case err.Error() != reported:
			reported = err.Error()
			report(err)
		}
		return value
	}
}

// warnOfRenewal runs on the client's goroutines, so it cannot use Config.Warn.
func (c *Connector) warnOfRenewal(err error) {
	fmt.Fprintf(c.deps.Stderr, "groupctl: warning: new connections use the previous credentials: %s\n", output.Printable(err.Error()))
}
