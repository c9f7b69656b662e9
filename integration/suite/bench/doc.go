// Package bench measures members and the inspector on a real Kafka: `make cost` and
// `make bench-inspect`. A plain `go test` checks only the statistics, and starts no cluster.
package bench
