// Package shutdown divides a member's StopTimeout among the steps of a graceful
// shutdown.
//
// A [Budget] has one context per step. They have no deadline until the shutdown
// begins, so a drain or commit that is already in flight is cut short too. Each
// context is canceled at a fixed share of the timeout:
//
//	0%        40%        60%       80%        85%       90%      98%
//	├ handover ┤  drain  ┤ abandon ┤  commit  ┤  leave  ┤ flush  ┤
//
// All methods are safe for concurrent use, and call no other component.
package shutdown
