// Package problem defines the errors and warnings of package inspect. A [Problem] has a
// machine-readable [Code] and a human-readable message. [From] converts a broker, client or network
// error into a Problem.
//
// Package inspect re-exports the types and codes, such as inspect.Problem and inspect.CodeTimeout.
package problem
