package rpc

import (
	"maps"
	"sync"
	"time"
)

// lastConfigsMaxAge bounds the memory for deleted topics. Nothing expires during an outage.
const lastConfigsMaxAge = 24 * time.Hour

// lastConfigs has the topic configs that were last read, for use while ZooKeeper may be down.
type lastConfigs struct {
	mu     sync.Mutex
	values map[configKey]lastConfig
}

type configKey struct{ topic, name string }

type lastConfig struct {
	value  string
	readAt time.Time
}

// store records the values that were read.
func (l *lastConfigs) store(byTopic map[string]map[string]string) {
	if len(byTopic) == 0 {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.values == nil {
		l.values = map[configKey]lastConfig{}
	}
	now := time.Now()
	maps.DeleteFunc(l.values, func(_ configKey, c lastConfig) bool { return now.Sub(c.readAt) > lastConfigsMaxAge })
	for topic, values := range byTopic {
		for name, value := range values {
			l.values[configKey{topic, name}] = lastConfig{value, now}
		}
	}
}

// load returns the named values of a topic, or nil unless it has all of them. readAt is when the oldest was read.
func (l *lastConfigs) load(topic string, names []string) (values map[string]string, readAt time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	values = make(map[string]string, len(names))
	readAt = time.Now()
	for _, name := range names {
		last, ok := l.values[configKey{topic, name}]
		if !ok {
			return nil, time.Time{}
		}
		values[name] = last.value
		if last.readAt.Before(readAt) {
			readAt = last.readAt
		}
	}
	return values, readAt
}
