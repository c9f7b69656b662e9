// Package buffer keeps the memory of a member's queued records near
// Config.BufferBytes.
//
// It does the accounting and makes the decisions. The consumer carries them out:
//
//   - Sizing. A [Sizer] adapts the limits of fetch requests to the handlers' speed.
//   - Pacing. With a backlog in many partitions, polls wait briefly while the buffer is full.
//   - Pausing. A partition is not fetched while it holds more than its limit: an even share, or
//     what the others leave free.
//   - Copying. Records point into the response that brought them, so one waiting record keeps a
//     whole response alive. Once such responses add up to half the buffer, new records are copied.
//   - Trimming. A broker returns at least one producer batch, however small the share is. If many
//     partitions overshoot at once, the excess is dropped and fetched again later.
//
// A [Buffer] and a Sizer are safe for concurrent use. An [Account] is guarded by its partition.
package buffer
