package exchange

import "fmt"

// Late is the error of a request whose time was up while the broker could not be reached.
type Late struct {
	// Err is the error of the context.
	Err error
	// Last is why an attempt failed, such as "connection refused" at the broker's address.
	Last error
}

// Error names both.
func (l Late) Error() string { return fmt.Sprintf("%v; an attempt before failed: %v", l.Err, l.Last) }

// Unwrap returns both.
func (l Late) Unwrap() []error { return []error{l.Err, l.Last} }
