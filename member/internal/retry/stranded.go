package retry

import (
	"slices"

	"github.com/groupkit/groupkit/internal/assignors"
)

// A strandedList is what the leader has said about the retry topics that its hard rule leaves without a consumer.
type strandedList struct {
	topics     []string // see groupmeta.Announcement.Stranded
	subscribed []string // the member's topics that the leader saw
}

// SetStranded implements classic.Owner.Stranded.
func (w *Writer) SetStranded(stranded, subscribed []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.stranded = strandedList{stranded, subscribed}
}

// IsStranded reports whether a hard rule may leave a retry topic without a consumer. A topic that was created since
// the last rebalance counts too, until the leader has assigned it.
func (w *Writer) IsStranded(topic string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	s := w.stranded
	if s.topics == nil {
		return false
	}
	return slices.Contains(s.topics, topic) || slices.Contains(s.topics, assignors.AllTopics) || !slices.Contains(s.subscribed, topic)
}

// strandedTopics returns groupmeta.Announcement.Stranded.
func (w *Writer) strandedTopics() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.stranded.topics
}
