// Package estimate smooths noisy measurements whose level can change suddenly.
//
// A [Mean] averages over minutes while its samples agree, and restarts at the point of a
// change when they stop agreeing. It learns the noise from the samples, so regular input
// is followed within two samples and bursty input is not mistaken for a change.
//
// The package does no I/O, reads no clock and takes no lock.
package estimate
