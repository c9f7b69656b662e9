// Package members tests package start with whole members. In that package's own folder, these tests would make Go
// compile member a second time.
package members
