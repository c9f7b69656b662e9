// Package playground runs the scenario of `groupctl demo`: a cluster, groups of members, and a guided
// tour. Stopping brokers and members triggers four elections: of the controller, a partition leader, a
// group coordinator and a group leader.
//
// [Start] uses the cluster of package emulator and decides its elections with inspect/predict, which is
// tested against real clusters, so a failed broker has the same successors as in Kafka. The broker
// session timeout is 1 s, and the members' session timeout 4 s. [On] runs the members against a real
// cluster instead, and never stops its brokers.
//
// [Engine.Do] applies an action, and [Engine.Next] returns the resulting state and events. [Steps]
// defines the tour, which [Advance] advances. Each step derives its sentences and its next action from
// the current state alone, because the user may also act outside the tour.
package playground
