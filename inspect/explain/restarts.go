package explain

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/groupkit/groupkit/inspect/explain/internal/about"
	"github.com/groupkit/groupkit/inspect/watch"
)

const (
	// restartWithin is how long a restart may take, and how much later the next member may be
	// restarted in the same deployment. A member that comes back later was away.
	restartWithin = 10 * time.Minute
	// betweenDeployments is the least time between deployments if there are three or more.
	betweenDeployments = 5 * time.Minute
	// crashedWithin is how long a process that crashed is mostly gone. Kubernetes waits longer only
	// from the fourth crash in a row.
	crashedWithin = time.Minute
	// betweenCrashes is the longest time between the departures of a client that are called
	// repeated if there are only a few.
	betweenCrashes = time.Hour
)

// clientsIn groups departures by client: a member's, and those of the members that took its place
// under the same name.
func clientsIn(departures []*departure) [][]*departure {
	var clients [][]*departure
	client := map[string]int{} // member ID → index in clients
	for _, d := range departures {
		i, known := client[d.member.ID]
		if !known {
			i = len(clients)
			clients = append(clients, nil)
		}
		clients[i] = append(clients[i], d)
		if d.next != "" {
			client[d.next] = i
		}
	}
	return clients
}

// crashLoops returns the departures of clients that leave and come back again and again. A
// deployment makes all members leave once, so only what a client does more often than another one
// counts.
func (h *history) crashLoops(departures []*departure) [][]*departure {
	clients := clientsIn(departures)
	for i := range clients {
		clients[i] = slices.DeleteFunc(clients[i], func(d *departure) bool { return !d.mayBeRestart() })
	}
	slices.SortStableFunc(clients, func(a, b []*departure) int { return cmp.Compare(len(b), len(a)) })
	deployments := 0
	if len(clients) > 1 {
		deployments = len(clients[1])
		if deployments >= fewestRepeated && meanGap(clients[1]) < betweenDeployments {
			deployments = 0 // several clients are in a crash loop
		}
	}
	return slices.DeleteFunc(clients, func(all []*departure) bool {
		return len(all)-deployments < fewestRepeated || !isOften(len(all), meanGap(all))
	})
}

// isOften reports whether something that happened n times, this long apart on average, needs a
// reason. Twice may be two deployments, and a few times a day may be a laptop that sleeps.
func isOften(n int, apart time.Duration) bool {
	return n >= fewestRepeated && apart <= betweenCrashes || n > mostOrdinary
}

// mayBeRestart reports whether a member may have left to be restarted: nothing shows that it was
// silent for its session timeout before its successor joined, or too slow.
func (d *departure) mayBeRestart() bool {
	switch d.how {
	case howUnknown, howLeft:
		return true
	case howExpired:
		return d.successor != nil || d.sure == Possible
	}
	return false
}

// mayBeKilled reports whether the member's process may have been killed to be restarted: its
// session ended, and the same client was soon back. If the process itself logged that its session
// was over, it was alive.
func (d *departure) mayBeKilled() bool {
	return d.how == howExpired && d.returned != nil && d.sure != Certain
}

// meanGap returns the mean time between the departures of one client.
func meanGap(all []*departure) time.Duration {
	if len(all) < 2 {
		return 0
	}
	return all[len(all)-1].round.at.Sub(all[0].round.at) / time.Duration(len(all)-1)
}

// rolling finds members that are restarted one after the other.
func (h *history) rolling(departures []*departure, loops [][]*departure) []*finding {
	inLoop := map[*departure]bool{}
	for _, d := range slices.Concat(loops...) {
		inLoop[d] = true
	}
	deployments := deploymentsIn(slices.DeleteFunc(slices.Clone(departures), func(d *departure) bool {
		isSoonBack := d.successor != nil || d.returned != nil && d.returned.at.Sub(d.round.at) <= restartWithin
		return inLoop[d] || d.round.by != nil || d.member.Instance != nil || !isSoonBack || !d.mayBeRestart() && !d.mayBeKilled()
	}))
	if len(deployments) == 0 {
		return nil
	}
	v := find(RollingRestart, Likely, h.advise(doBeStatic))
	members := map[string]watch.MemberRef{}
	most, longest, killed, all := 0, "", 0, 0
	for _, deployment := range deployments {
		var at []time.Time
		for _, d := range deployment {
			members[d.member.ID] = d.member.MemberRef
			at = append(at, d.round.at)
			if all++; d.mayBeKilled() {
				killed++
				v.Evidence = append(v.Evidence, d.why...)
			}
			back := "another member of the same name had already joined"
			switch {
			case d.returned == d.round:
				back = "a member of the same name had replaced it"
			case d.returned != nil:
				back = "a member of the same name joined in " + generationOf(d.returned)
			}
			v.quote(d.round.at, d.round.source, fmt.Sprintf("%s: %s went away; %s", generationOf(d.round), named(d.member.MemberRef), back))
			v.takes(d.round, d.returned, d.successor)
		}
		if len(deployment) > most {
			most, longest = len(deployment), within(at)
		}
	}
	v.Members = sortedRefs(members)
	if len(deployments) == 1 {
		v.Says = fmt.Sprintf("%s were restarted one after the other, %s: a rolling restart.", many(most, "member"), longest)
	} else {
		v.Says = fmt.Sprintf("%d rolling restarts: members were restarted one after the other, up to %d of them %s.", len(deployments), most, longest)
	}
	if 2*killed > all && h.software != streams { // which never leaves when it stops
		v.Sure = Possible
		v.Says += " The processes ended without leaving the group."
		v.Do = h.advise(doLeaveAtStop)
	}
	if len(deployments) >= fewestRepeated {
		v.Do += " " + doCheckThatOften
	}
	return []*finding{v}
}

// deploymentsIn divides departures, in order of time, into deployments. In each one, several
// members leave, one soon after the other and not all in one rebalance. A member that joined
// during a deployment and leaves again belongs to the next one.
func deploymentsIn(departures []*departure) [][]*departure {
	var all [][]*departure
	var joined map[string]bool // in the last deployment
	for _, d := range departures {
		n := len(all)
		if n > 0 {
			last := all[n-1]
			isSoon := d.round.at.Sub(last[len(last)-1].round.at) <= restartWithin
			isNew := joined[d.member.ID] || d.began != nil && !d.began.at.Before(last[0].round.at)
			if isSoon && !isNew {
				all[n-1] = append(last, d)
				joined[d.next] = true
				continue
			}
		}
		all = append(all, []*departure{d})
		joined = map[string]bool{d.next: true}
	}
	return slices.DeleteFunc(all, func(one []*departure) bool { return one[0].round == one[len(one)-1].round })
}

// repeated makes the verdicts on clients that are in a crash loop: one for each, or one for all of
// them if they are many.
func (h *history) repeated(loops [][]*departure) []*finding {
	var open [][]*departure
	for _, all := range loops {
		if all = slices.DeleteFunc(slices.Clone(all), func(d *departure) bool { return d.round.by != nil }); len(all) > 0 {
			open = append(open, all)
		}
	}
	if len(open) < fewestRepeated {
		var found []*finding
		for _, all := range open {
			found = append(found, h.crashLoop(all))
		}
		return found
	}
	v := h.crashLoop(slices.Concat(open...))
	var clients []watch.MemberRef
	most := 0
	for _, all := range open {
		clients, most = append(clients, all[0].member.MemberRef), max(most, len(all))
	}
	v.Says = fmt.Sprintf("%s repeatedly leave the group and come back, each up to %s.", many(len(clients), "client"), times(most))
	v.Do += " If that began with a deployment, roll it back."
	return []*finding{v}
}

// crashLoop makes a verdict on departures of one client, or of several.
func (h *history) crashLoop(all []*departure) *finding {
	v := find(LeavesRepeatedly, Certain, h.advise(doFindCrash))
	if all[0].member.Instance == nil && h.software != candidates {
		v.Do += " " + h.advise(doBeStaticMeanwhile)
	}
	members := map[string]watch.MemberRef{}
	var at []time.Time
	for _, d := range all {
		members[d.member.ID] = d.member.MemberRef
		at = append(at, d.round.at)
		lived := ""
		if d.began != nil {
			lived = fmt.Sprintf(", %s after it had joined", about.Duration(d.round.at.Sub(d.began.at)))
		}
		back := ""
		if d.returned != nil {
			back = "; it was back at once"
			if away := d.returned.at.Sub(d.round.at); away > 0 {
				back = fmt.Sprintf("; it was back %s later", about.Duration(away))
			}
			if d.returned != d.round && d.returned.after.Generation != nil {
				back += ", in " + generationOf(d.returned)
			}
		}
		v.quote(d.round.at, d.round.source, fmt.Sprintf("%s: %s went away%s%s", generationOf(d.round), named(d.member.MemberRef), lived, back))
		v.Evidence = append(v.Evidence, d.why...)
		v.takes(d.began, d.round, d.returned)
	}
	v.Members = sortedRefs(members)
	leaves := "leaves the group and comes back"
	if !slices.ContainsFunc(all, func(d *departure) bool { return d.how != howUnknown }) {
		v.Sure = Likely
		leaves = "goes away and comes back"
		v.Do += " " + doSeeHowItGoes
	}
	v.Says = fmt.Sprintf("%s %s, %s.", upperFirst(calledWho(all[0].member.MemberRef)), leaves, rhythm(at))
	if !slices.ContainsFunc(all, func(d *departure) bool { return len(d.round.after.Members) > 0 || len(d.round.before.Members) > 1 }) {
		v.Sure = Possible
		v.Says = fmt.Sprintf("%s is alone in the group, and %s, %s.", upperFirst(calledWho(all[0].member.MemberRef)), leaves, rhythm(at))
		v.Do = doNothingForJob + lowerFirst(v.Do)
	} else if mostStayedAway(all) {
		v.Sure = Possible
		v.Do = doNothingForJob + lowerFirst(v.Do)
	}
	return v
}

// mostStayedAway reports whether most of those who came back had been away for longer than a
// process that crashed: it seems that somebody, or an autoscaler, starts them when they are needed.
func mostStayedAway(all []*departure) bool {
	back, late := 0, 0
	for _, d := range all {
		if d.returned == nil {
			continue
		}
		back++
		if d.returned.at.Sub(d.round.at) > crashedWithin {
			late++
		}
	}
	return late > back/2
}
