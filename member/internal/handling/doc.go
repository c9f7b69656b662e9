// Package handling holds the state of a handler call that the handler reaches through its context.
// Package member and package membertest both call handlers, and share it.
package handling
