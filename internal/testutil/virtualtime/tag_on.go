//go:build synctests

package virtualtime

// clientsYield reports whether kgo was built with locks that let a synctest clock advance.
const clientsYield = true
