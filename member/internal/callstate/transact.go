package callstate

import "errors"

// GuessedKey is the context key of a bool for the Start of transact's handler. It is true if the group's offset
// is missing or deleted from the log, so that the position comes from kgo's start or reset offset. That
// position is not committed before Start has succeeded, because the next owner would trust it. A member that
// has not run cannot know that it will use transactions, so it commits the position with a mark.
type GuessedKey struct{}

// ErrTopicDeleted is the error with which transact's handler has Config.OnRecreated applied.
var ErrTopicDeleted = errors.New("the input topic was deleted")
