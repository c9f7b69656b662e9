package memberbytes

// Headers that a Member adds to a dead-letter record. Values are text. The first release wrote only
// LetterTopic through LetterError.
const (
	letterPrefix    = "groupkit.dead-letter."
	LetterTopic     = letterPrefix + "topic"
	LetterPartition = letterPrefix + "partition"
	LetterOffset    = letterPrefix + "offset"
	LetterError     = letterPrefix + "error"
	LetterGroup     = letterPrefix + "group"
	LetterAttempts  = letterPrefix + "attempts"
	// LetterTime is the original record's timestamp in Unix milliseconds.
	LetterTime = letterPrefix + "time"
)
