// Package members tests Member.WaitCaughtUp with whole members, on generated jobs in virtual time. In the folder of
// package catchup, these tests would make Go compile member a second time.
package members
