//go:build synctests

package virtualtime

// clientsYield reports whether kgo's locks let the clock of a bubble go on.
const clientsYield = true
