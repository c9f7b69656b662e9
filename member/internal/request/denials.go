package request

import "time"

// Denials is the backoff of a request that the cluster denies, and may write to an audit log each time. The delay
// doubles from 1 to 16 minutes. The zero value has seen no denial.
type Denials struct {
	count   int       // in a row
	retryAt time.Time // zero while count is 0
}

// Add notes a denial, and returns the delay before the next request.
func (d *Denials) Add() time.Duration {
	delay := time.Minute << min(d.count, 4)
	d.count++
	d.retryAt = time.Now().Add(delay)
	return delay
}

// Count returns the number of denials in a row.
func (d *Denials) Count() int { return d.count }

// IsWaiting reports whether the delay after the last denial has yet to pass.
func (d *Denials) IsWaiting() bool { return time.Now().Before(d.retryAt) }
