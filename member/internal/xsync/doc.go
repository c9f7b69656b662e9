// Package xsync has small helpers for waiting, signaling and backing off. All of
// them work with the virtual clock of testing/synctest, and none starts a goroutine.
package xsync
