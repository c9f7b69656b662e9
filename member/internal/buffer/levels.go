package buffer

// A level is an amount of memory, as a multiple of the buffer's size. After changing one, run make compare-backlogs:
// the bound of three buffers in Config.BufferBytes is measured, and does not follow from their sum.
type level float64

// Levels of the queued records.
const (
	// behindLevel is more than handlers that keep up leave of one response until the next.
	behindLevel level = 1.0 / 8

	// targetLevel is for queues and responses together. It is above 1, so that full queues still leave room to fetch.
	targetLevel level = 5.0 / 4

	// trimLevel is where partitions drop what exceeds their share and loan. Those that are still empty can then add
	// another buffer, and the responses need the rest.
	trimLevel level = 3.0 / 2

	// blockedTrimLevel is trimLevel for records that wait for the user, which can take any time.
	blockedTrimLevel level = 1.0 / 4
)

// Levels of the next responses of all brokers together.
const (
	// leastRoom feeds the partitions that have no records while others overfill the buffer.
	leastRoom level = 1.0 / 64

	// usualRoom fills the buffer in a few round trips, and needs no knowledge of the handlers' speed.
	usualRoom level = 1.0 / 8

	// mostReplacement stays below trimLevel if the handlers stop at targetLevel.
	mostReplacement = trimLevel - targetLevel

	// mostRoom lets fast handlers work on one set of responses while the next arrives.
	mostRoom = targetLevel / 2
)

const (
	// loanLevel is what fast partitions may hold beyond their shares, together. Their handlers can all hang at once,
	// so twice as much would exceed the bound.
	loanLevel level = 1.0 / 4

	// reserveLevel limits how much less is queued while records are pending, so that handlers still have records.
	reserveLevel level = 1.0 / 4

	// borrowLevel is where one partition's queue reaches the memory that is left free, which is its limit.
	borrowLevel level = 1.0 / 2

	// smallShareLevel is a share that can be filled without a pause, because it can borrow from many others.
	smallShareLevel level = 1.0 / 8

	// copyLevel is the memory of responses below which even their waste does not matter.
	copyLevel level = 1.0 / 2

	// wasteLevel is the memory in responses that no record needs, from which copying records is worth its CPU time.
	wasteLevel level = 1.0 / 4

	// sampleLevel is the memory over which compression is measured, so that one odd batch does not decide it.
	sampleLevel level = 1.0 / 16
)

// of returns the bytes for a buffer of that size.
func (l level) of(size int64) int64 { return int64(float64(l) * float64(size)) }
