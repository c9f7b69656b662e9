// Package released holds the API tests of released versions, one subdirectory for each. A test uses
// every exported name, field, tag, method and constant of its version, so it compiles and passes as
// long as users' programs do. `go -C tools run ./released` generates it once; never edit it.
//
// The tests need no Kafka or Docker, and `make unit` runs them.
package released
