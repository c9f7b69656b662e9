package member

import "encoding/json"

// errorText returns the message of err, or nil. The fields of an error can hold records, as those of a *Failure do.
func errorText(err error) *string {
	if err == nil {
		return nil
	}
	return new(err.Error())
}

// MarshalJSON writes Err as its message, so that the output holds no record.
func (h Health) MarshalJSON() ([]byte, error) {
	type fields Health
	return json.Marshal(struct {
		fields
		Err *string
	}{fields(h), errorText(h.Err)})
}

// MarshalJSON writes each error as its message, so that the output holds no record.
func (p PartitionStatus) MarshalJSON() ([]byte, error) {
	type fields PartitionStatus
	return json.Marshal(struct {
		fields
		Err, Stopped, FetchErr *string
	}{fields(p), errorText(p.Err), errorText(p.Stopped), errorText(p.FetchErr)})
}

// MarshalJSON writes Err as its message, so that the output holds no record.
func (e Event) MarshalJSON() ([]byte, error) {
	type fields Event
	return json.Marshal(struct {
		fields
		Err *string
	}{fields(e), errorText(e.Err)})
}
