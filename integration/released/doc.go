// Package released holds the API tests of released versions. They use every exported name, field, tag,
// method and constant, so they compile and pass as long as users' programs do.
// `go -C tools run ./released` appends a test with the additions of each version; never edit them.
//
// The tests need no Kafka or Docker, and `make unit` runs them.
package released
