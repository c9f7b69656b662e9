// Package safecall calls user code that may panic, exit its goroutine or never
// return, and turns each of these into an error.
//
// Every call runs on its own goroutine. [Restart] waits for that goroutine. [Call]
// waits only until its deadline, because Go cannot interrupt a function; the
// [Guard] then rejects further calls until the late one has returned.
package safecall
