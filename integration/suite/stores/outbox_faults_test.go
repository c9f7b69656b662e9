package stores

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/member"
)

// A moment is a step of the relay, which its request reveals.
type moment struct {
	name    string
	inClaim bool
	matches func(request []byte) bool
}

var (
	atProducerID  = moment{"InitProducerID", true, hasKey(kmsg.InitProducerID)}
	atClaim       = moment{"the claim's row lock", true, hasText("INSERT INTO fences")}
	atClaimCommit = moment{"the claim's commit", true, hasText("commit\x00")}
	atRead        = moment{"the read", false, hasText("FROM outbox ORDER BY")}
	atProduce     = moment{"Produce", false, hasKey(kmsg.Produce)}
	atEndTxn      = moment{"EndTxn", false, hasKey(kmsg.EndTxn)}
	atDelete      = moment{"the delete", false, hasText("DELETE FROM outbox")}
)

func hasText(text string) func([]byte) bool {
	return func(request []byte) bool { return bytes.Contains(request, []byte(text)) }
}

func hasKey(key kmsg.Key) func([]byte) bool {
	return func(request []byte) bool {
		isFrame := len(request) > 6 && int(binary.BigEndian.Uint32(request)) == len(request)-4
		return isFrame && kmsg.Key(binary.BigEndian.Uint16(request[4:])) == key
	}
}

// revealStatements makes new relays send the text of a statement each time that they execute it.
func revealStatements(o *outbox) { o.db.url.RawQuery += "&default_query_exec_mode=exec" }

// A trap holds back the request of the first relay that reaches a moment, and its retries.
type trap struct {
	moment
	caught   atomic.Pointer[relay]
	release  func()
	released <-chan struct{}
}

func setTrap(o *outbox, at moment) *trap {
	ctx, cancel := context.WithCancel(o.t.Context())
	t := &trap{moment: at, release: cancel, released: ctx.Done()}
	o.trap.Store(t)
	return t
}

func (t *trap) await(o *outbox) *relay {
	await(o.t, "a relay reaches "+t.name, func() bool { return t.caught.Load() != nil })
	return t.caught.Load()
}

func (t *trap) check(from *relay, request []byte) {
	if t == nil || !t.matches(request) {
		return
	}
	t.caught.CompareAndSwap(nil, from)
	if t.caught.Load() == from {
		<-t.released
	}
}

// catch waits for a relay to reach a moment. Its request arrives only after release.
func catch(o *outbox, at moment) (caught *relay, release func()) {
	t := setTrap(o, at)
	if at.inClaim {
		o.db.exec(`UPDATE fences SET token = token + 1`) // restarts Lead
	}
	return t.await(o), t.release
}

type fault string

const (
	freeze       fault = "freeze"
	kill         fault = "kill"
	cutFromKafka fault = "cut from Kafka"
	cutFromAll   fault = "cut from both servers"
)

// An incident is a fault of the leader that lasts until its successor relays.
type incident struct {
	fault fault
	at    moment
	delay time.Duration // how long the leader continues after the moment
}

// inflict returns the relays that run after the incident.
func (i incident) inflict(o *outbox, relays []*relay) []*relay {
	victim, release := catch(o, i.at)
	if i.delay > 0 {
		release()
		time.Sleep(i.delay)
	}
	switch i.fault {
	case freeze:
		victim.signal(o.t, syscall.SIGSTOP)
	case kill:
		victim.Kill()
	case cutFromKafka:
		victim.toKafka.cut.Store(true)
	case cutFromAll:
		victim.toKafka.cut.Store(true)
		victim.toDatabase.cut.Store(true)
	}
	release()

	began := time.Now()
	others := slices.DeleteFunc(slices.Clone(relays), func(r *relay) bool { return r == victim })
	o.awaitRelaying(others...)
	o.t.Logf("%s, %s after %s: resumed in %.1f s", i.fault, i.delay, i.at.name, time.Since(began).Seconds())

	if i.fault == kill {
		return append(others, o.start())
	}
	rebalances := strings.Count(victim.output(o.t), joinedLine)
	victim.signal(o.t, syscall.SIGCONT)
	victim.toKafka.cut.Store(false)
	victim.toDatabase.cut.Store(false)
	await(o.t, "the former leader has rejoined", func() bool { return strings.Count(victim.output(o.t), joinedLine) > rebalances })
	return relays
}

func survive(o *outbox, incidents ...incident) {
	relays := []*relay{o.start(), o.start()}
	o.awaitRelaying(relays...)
	for _, i := range incidents {
		relays = i.inflict(o, relays)
		o.awaitRelaying(relays...)
	}
	claims := o.claims()
	if !slices.IsSortedFunc(claims, func(a, b claim) int { return cmp.Compare(a.token, b.token) }) {
		o.t.Errorf("got the claims %+v, want none by a former leader", claims)
	}
}

// failOver delivers a leader's records after those of its successor.
func failOver(o *outbox) {
	o.elects = true
	survive(o, incident{fault: cutFromKafka, at: atProduce})
}

// surviveFaults inflicts each fault at each moment, and at four random times, in random order.
func surviveFaults(o *outbox) {
	var incidents []incident
	for _, f := range []fault{freeze, kill, cutFromKafka, cutFromAll} {
		for _, at := range []moment{atProducerID, atClaim, atClaimCommit, atRead, atProduce, atEndTxn, atDelete} {
			incidents = append(incidents, incident{fault: f, at: at})
		}
		for range 2 {
			incidents = append(incidents, incident{f, atProducerID, rand.N(30 * time.Millisecond)}, incident{f, atRead, rand.N(time.Second)})
		}
	}
	rand.Shuffle(len(incidents), func(i, j int) { incidents[i], incidents[j] = incidents[j], incidents[i] })
	revealStatements(o)
	survive(o, incidents...)
}

// leaveClaimUnconfirmed keeps a leader from reaching the coordinator while it has the row lock.
func leaveClaimUnconfirmed(o *outbox) {
	revealStatements(o)
	o.awaitRelaying(o.start())
	leader, release := catch(o, atClaim)
	before := o.db.number(`SELECT token FROM fences`)
	leader.toKafka.cut.Store(true)
	release()
	leader.awaitOutput(o.t, member.ErrLeaseExpired.Error())
	if got := o.db.number(`SELECT token FROM fences`); got != before {
		o.t.Errorf("got the claim %d without the coordinator, want it to stay %d", got, before)
	}
	leader.toKafka.cut.Store(false)
	o.awaitRelaying(leader)
}

// delayDelete replaces a claim while its delete is in flight.
func delayDelete(o *outbox) {
	revealStatements(o)
	o.awaitRelaying(o.start())
	_, releaseDelete := catch(o, atDelete)
	o.stopWriting()
	before := o.db.number(`SELECT count(*) FROM outbox`)
	o.db.exec(`UPDATE fences SET token = token + 1`)
	nextCall := setTrap(o, atProducerID)
	releaseDelete()
	nextCall.await(o)
	if got := o.db.number(`SELECT count(*) FROM outbox`); got != before {
		o.t.Errorf("got %d rows after the delete of a replaced claim, want all %d", got, before)
	}
	nextCall.release()
}

// timeOut blocks a leader that keeps its term, first in Kafka and then in the database.
func timeOut(o *outbox) {
	o.awaitRelaying(o.start())
	leader, release := catch(o, atProduce)
	leader.awaitOutput(o.t, context.DeadlineExceeded.Error())
	release()
	o.awaitRelaying(leader)

	o.db.whileLocked("fences", func() { leader.awaitOutput(o.t, "lock timeout") })
	o.awaitRelaying(leader)
}
