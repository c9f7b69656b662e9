// Package wire converts Kafka protocol values to the conventions of inspect's results: nil for
// unknown, and lists sorted without duplicates.
package wire
