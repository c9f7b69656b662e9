package deadletters

import (
	"bytes"
	"regexp"
	"strings"
)

// springPreamble is what Spring Kafka puts before the message of a listener's exception.
var springPreamble = regexp.MustCompile(`^Listener (?:failed|method '[^']*' threw exception); `)

// readException sets Error to the root cause of a Java exception. Any argument may be nil.
func (record *Record) readException(class, message *string, trace []byte) {
	record.trace = trace
	record.reported = exceptionText(class, message)
	if cause := rootCause(trace); cause != "" {
		record.Error = &cause
		return
	}
	if message != nil {
		message = new((*message)[len(springPreamble.FindString(*message)):])
	}
	record.Error = exceptionText(class, message)
}

// exceptionText formats an exception like Java's Throwable.toString.
func exceptionText(class, message *string) *string {
	switch {
	case class == nil:
		return message
	case message == nil || *message == "":
		return class
	}
	return new(*class + ": " + *message)
}

// rootCause returns the class and message of the last cause in the output of Java's
// Throwable.printStackTrace, or "". Causes of suppressed exceptions are indented, so they do not match.
func rootCause(trace []byte) string {
	const causedBy = "\nCaused by: "
	for {
		at := bytes.LastIndex(trace, []byte(causedBy))
		if at < 0 {
			return ""
		}
		cause := trace[at+len(causedBy):]
		if bytes.HasPrefix(cause, []byte("[CIRCULAR REFERENCE")) {
			trace = trace[:at]
			continue
		}
		for _, frame := range []string{"\n\tat ", "\n\t... ", "\n\tSuppressed: "} { // a message can have several lines
			cause, _, _ = bytes.Cut(cause, []byte(frame))
		}
		return validText(strings.TrimSpace(string(cause)))
	}
}
