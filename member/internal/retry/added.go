package retry

import (
	"fmt"
	"log/slog"
	"slices"
)

const uncoveredAdvice = "Config.RetryDelays does not cover a topic that was added at run time; list it in Config.Topics"

// isUncovered reports whether a consumed topic lacks retry topics because it was added at run time.
func (c *Config) isUncovered(topic string) bool {
	return len(c.Delays) > 0 && c.hasRetries(topic) && !slices.Contains(c.Topics, topic)
}

// ExplainUncovered adds to a handler's error why the record was not retried, if its topic was added at run time.
func (c *Config) ExplainUncovered(topic string, err error) error {
	if !c.isUncovered(topic) {
		return err
	}
	return fmt.Errorf("%w (%s)", err, uncoveredAdvice)
}

// WarnIfUncovered logs a warning, once per topic, if an assigned topic was added at run time.
func (w *Writer) WarnIfUncovered(topic string) {
	if !w.cfg.isUncovered(topic) {
		return
	}
	if _, warned := w.uncovered.LoadOrStore(topic, true); !warned {
		w.events.Warn(uncoveredAdvice, slog.String("group", w.cfg.Group), slog.String("topic", topic))
	}
}
