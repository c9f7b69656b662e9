// Package random draws a consumer program and a misbehaving destination from a seed, runs them in virtual time,
// and measures what a user would see. A record that is committed unhandled, or stored out of order, fails the run.
// So does a warning about a mistake that the handler has not made.
//
// `make compare-releases` builds the package against the latest release too, and compares the measurements. It may
// therefore use only the public API of that release, except in unreleased_test.go.
//
// To run one program, with its writes and the members' log:
//
//	go test -tags synctests -v -run TestProgram ./member/released/random -seed 7 -log
package random
