package watch

import "fmt"

// Transaction is an open transaction that keeps read_committed consumers from reading past its first
// record.
type Transaction struct {
	// Offset is the offset of the transaction's first record, which is the partition's last stable
	// offset.
	Offset int64 `json:"offset"`
	// ProducerID identifies the transaction's producer. It is nil if READ on the topic is denied,
	// or if the brokers are older than Kafka 2.8.
	ProducerID *int64 `json:"producerId"`
	// ID is the producer's transactional.id. It is nil if DESCRIBE on that ID is denied, or if the
	// brokers are older than Kafka 3.0. It is also nil for a hanging transaction, which no
	// coordinator knows about (KIP-664).
	ID *string `json:"transactionalId"`
	// OpenFor is the time since the transaction began, and AbortsIn is the time until its
	// coordinator aborts it (transaction.timeout.ms). Both are nil if Transaction.ID is unknown.
	OpenFor  *Millis `json:"openForMs"`
	AbortsIn *Millis `json:"abortsInMs"`
}

// String names the transaction as precisely as it is known, such as `the transaction "payments-1"`.
func (t Transaction) String() string {
	switch {
	case t.ID != nil:
		return fmt.Sprintf("the transaction %q", *t.ID)
	case t.ProducerID != nil:
		return fmt.Sprintf("a transaction of producer %d", *t.ProducerID)
	}
	return "a transaction"
}
