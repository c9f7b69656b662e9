// Package released holds small programs, one for each released rule of package member that users rely on.
// Each uses only the public API, runs in virtual time, and asserts what its user would see: which records
// are committed, repeated and dead-lettered, at what cost, and whether the member keeps up.
// It is for what a handler can rely on. The behavior of a group belongs in package scenarios.
//
// If a change makes a program fail, it breaks users' programs too. A program changes only together with a
// changelog entry. That includes the helpers in world_test.go.
//
// Costs are upper bounds, so that an improvement needs no edit.
package released
