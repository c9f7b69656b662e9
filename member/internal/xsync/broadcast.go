package xsync

// A Broadcast wakes everyone who is waiting at that time. The zero value is ready to use. Its owner's lock must guard it.
type Broadcast struct{ c chan struct{} }

// Next returns the channel that the next Send closes.
func (b *Broadcast) Next() <-chan struct{} {
	if b.c == nil {
		b.c = make(chan struct{})
	}
	return b.c
}

// Send closes the channel that Next has returned, if any.
func (b *Broadcast) Send() {
	if b.c != nil {
		close(b.c)
		b.c = nil
	}
}
