// Package backlogs measures what a member fetches, on random workloads in virtual time. It uses only the public API,
// so that compare.sh can run the same workloads with a release.
//
// The brokers serve fetches from a formula, and decompression is a lookup, so a backlog of a gigabyte takes
// a fraction of a second.
package backlogs
