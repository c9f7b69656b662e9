// Package buffer keeps the memory of a member's queued records near
// Config.BufferBytes.
//
// It does the accounting and makes the decisions. The consumer carries them out:
//
//   - Budgeting. Fetches start small. They grow with the handlers' speed, as far as the responses of all
//     brokers fit beside the queues after decompression.
//   - Sizing. A [Sizer] adapts the limit for each partition to the handlers' speed. Unless calls would
//     shrink with the fetches, a backlog arrives in parts that are small compared with a share, after
//     decompression. A gauge for each partition shows when they have to be larger.
//   - Pacing. Polls wait briefly while fast handlers have enough of their backlog queued, or while a
//     backlog in many partitions fills the buffer.
//   - Pausing. A partition is not fetched while it holds more than its limit: an even share, or
//     what the others leave free. A partition with a fast handler can also get a loan, because a paused
//     partition can take half a second to resume.
//   - Copying. Records point into the response that brought them, so one waiting record keeps a
//     whole response alive. Once such responses waste much of the buffer, new records are copied.
//   - Trimming. A broker returns at least one producer batch, however small the share is. If many
//     partitions overshoot at once, the excess is dropped and fetched again later.
//
// Output is copied into a [Block], which is not counted in the buffer.
//
// levels.go has the amounts of memory at which these rules apply.
//
// A [Buffer] and a Sizer are safe for concurrent use. An [Account] is guarded by its partition.
package buffer
