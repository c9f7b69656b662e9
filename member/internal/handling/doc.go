// Package handling is what the context of a handler knows of its call. Package member, which
// calls handlers, and package membertest, which calls them in a test, share it.
package handling
