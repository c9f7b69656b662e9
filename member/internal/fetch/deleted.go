package fetch

// TopicDeleted handles the deletion of a topic like a fetch that reports it. While the topic's queues are
// full, no fetch does. It must not be called after Wait.
func (p *Poller) TopicDeleted(topic string) { p.recovery.recreated(topic) }
