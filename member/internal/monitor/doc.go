// Package monitor reports handler calls to the user's monitors, for tracing and
// metrics. member.Monitor documents what they see.
//
// A [Span] follows some records through all their attempts. Each reported call is
// ended exactly once, with its outcome. A nil *Span does nothing, so a member without
// monitors pays nothing.
//
// A Span belongs to one worker goroutine. Only [Span.Handle] and [Span.Defer] may be called from
// others, and they do nothing once the handler has returned. A [Pending] is safe for concurrent use.
package monitor
