package inspect

// Exceeds reports whether the group's lag is greater than the given number of records, or returns
// nil if that cannot be determined. The receiver may be nil.
//
// A partition may have any lag if its lag is unknown, or if its committed offset is past the log
// end offset because the topic was recreated or lost records. A partition without a committed
// offset may have any lag from zero to the size of its log, because auto.offset.reset decides where
// members start.
func (l *GroupLag) Exceeds(records int64) *bool {
	if l == nil {
		return nil
	}
	if l.Records > records {
		return new(true)
	}
	upperBound := l.Records
	for _, p := range l.Partitions {
		switch {
		case p.isBeyondEnd():
			return nil
		case p.Lag != nil:
		case !p.Uncommitted || p.Start == nil || p.End == nil:
			return nil
		default:
			upperBound += max(*p.End-*p.Start, 0)
		}
	}
	if upperBound > records {
		return nil
	}
	return new(false)
}

func (p *PartitionLag) isBeyondEnd() bool {
	return p.Committed != nil && p.End != nil && *p.Committed > *p.End
}
