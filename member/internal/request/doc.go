// Package request builds the Kafka requests that several components of a member
// send, and reduces their responses to Go values.
//
// It has no state, and sends through a channel.Channel. Unless a function documents its own timeout, the caller's
// context bounds it.
package request
