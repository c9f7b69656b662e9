// Package browser tests groupkit's web pages in headless Chromium: the page of `groupctl demo --web`,
// its WebAssembly build, and the HTML report of `groupctl group explain`.
//
// The tests need chromium on the PATH, and `make full` runs them. GROUPKIT_SHOTS names a directory
// for screenshots of every viewport.
package browser
