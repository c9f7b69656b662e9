package simulate

import (
	"encoding/binary"
	"errors"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/greynet"
	"github.com/groupkit/groupkit/member"
)

// A Java consumer leads with the CooperativeStickyAssignor of its version. groupkit members must keep their
// partitions until they have revoked them.
func TestAJavaConsumerLeads(t *testing.T) {
	for _, version := range []string{"3.3.2", "3.4.0"} {
		t.Run(version, func(t *testing.T) {
			folder := os.Getenv("GROUPKIT_SIMULATE")
			process, err := startJava("-cp", folder+"/assignor:"+folder+"/clients/kafka-clients-"+version+".jar:"+folder+"/coordinator/*", "JavaAssignor")
			if err != nil {
				t.Fatal(err)
			}
			defer process.close()
			simulate(t, Setup{Topics: map[string]int32{"t": 8}}, func(t *T, c *Cluster) {
				java := &javaConsumer{t: t, process: process, client: c.Host("java").Client()}
				ended := make(chan struct{})
				go func() { defer close(ended); java.run() }()
				defer func() { java.client.Close(); <-ended }()
				time.Sleep(10 * time.Second)
				c.Produce("t", 100*time.Millisecond)
				c.Host("a").Join(member.Config{}, Work(5*time.Second))
				time.Sleep(time.Minute)
				c.Host("b").Join(member.Config{}, Work(time.Second))
				time.Sleep(time.Minute)
			})
		})
	}
}

// A javaConsumer joins the group "g" like a Java consumer, and calls Java's own assignor in a separate process.
type javaConsumer struct {
	t          *T
	process    *java
	client     *kgo.Client
	id         string
	generation int32
	owned      []int32
}

// The request types of JavaAssignor.java.
const (
	requestSubscription byte = iota
	requestAssignment
	requestAdoption
)

// run returns when the client is closed.
func (j *javaConsumer) run() {
	for {
		mustRejoin, err := j.join()
		for err == nil && !mustRejoin {
			time.Sleep(time.Second)
			beat := kmsg.NewPtrHeartbeatRequest()
			beat.Group, beat.MemberID, beat.Generation = "g", j.id, j.generation
			var response *kmsg.HeartbeatResponse
			if response, err = beat.RequestWith(j.t.Context(), j.client); err == nil {
				err = kerr.ErrorForCode(response.ErrorCode)
			}
		}
		switch {
		case errors.Is(err, kgo.ErrClientClosed):
			return
		case err != nil && !errors.Is(err, kerr.RebalanceInProgress):
			j.t.Errorf("the Java consumer: %v", err)
			return
		}
	}
}

// join takes part in a rebalance, and reports whether it revoked partitions, which requires another.
func (j *javaConsumer) join() (mustRejoin bool, err error) {
	join := kmsg.NewPtrJoinGroupRequest()
	join.Group, join.MemberID, join.ProtocolType = "g", j.id, "consumer"
	join.SessionTimeoutMillis, join.RebalanceTimeoutMillis = 45_000, 60_000
	protocol := kmsg.NewJoinGroupRequestProtocol()
	protocol.Name, protocol.Metadata = "cooperative-sticky", j.send(requestSubscription, j.owned)[4:]
	join.Protocols = append(join.Protocols, protocol)
	joined, err := join.RequestWith(j.t.Context(), j.client)
	if err != nil {
		return false, err
	}
	if j.id = joined.MemberID; joined.ErrorCode == kerr.MemberIDRequired.Code {
		return j.join()
	}
	if err := kerr.ErrorForCode(joined.ErrorCode); err != nil {
		return false, err
	}
	j.generation = joined.Generation

	sync := kmsg.NewPtrSyncGroupRequest()
	sync.Group, sync.MemberID, sync.Generation = "g", j.id, j.generation
	sync.ProtocolType, sync.Protocol = joined.ProtocolType, joined.Protocol
	if joined.LeaderID == j.id {
		request := []int32{8}
		var members []byte
		for _, m := range joined.Members {
			members = appendBytes(appendBytes(members, []byte(m.MemberID)), m.ProtocolMetadata)
		}
		for plan := j.send(requestAssignment, request, members...); len(plan) > 0; {
			var one kmsg.SyncGroupRequestGroupAssignment
			var id []byte
			id, plan = cutBytes(plan)
			one.MemberID = string(id)
			one.MemberAssignment, plan = cutBytes(plan)
			sync.GroupAssignment = append(sync.GroupAssignment, one)
		}
	}
	synced, err := sync.RequestWith(j.t.Context(), j.client)
	if err == nil {
		err = kerr.ErrorForCode(synced.ErrorCode)
	}
	if err != nil {
		return false, err
	}
	var now []int32
	for given := j.send(requestAdoption, []int32{j.generation}, appendBytes(nil, synced.MemberAssignment)...); len(given) > 0; given = given[4:] {
		now = append(now, int32(binary.BigEndian.Uint32(given)))
	}
	j.t.Logf("java: generation %d, leads %t, %v", j.generation, joined.LeaderID == j.id, now)
	for _, p := range j.owned {
		mustRejoin = mustRejoin || !slices.Contains(now, p)
	}
	j.owned = now
	return mustRejoin, nil
}

func (j *javaConsumer) send(what byte, numbers []int32, more ...byte) []byte {
	request := []byte{what}
	for _, n := range numbers {
		request = binary.BigEndian.AppendUint32(request, uint32(n))
	}
	if err := greynet.WriteFrame(j.process.in, append(request, more...)); err != nil {
		j.t.Fatalf("cannot write to Java's assignor: %v", err)
	}
	response, err := greynet.ReadFrame(j.process.out)
	if err != nil {
		j.t.Fatalf("cannot read from Java's assignor: %v", err)
	}
	return response
}

func appendBytes(b, more []byte) []byte {
	return append(binary.BigEndian.AppendUint32(b, uint32(len(more))), more...)
}

func cutBytes(b []byte) (first, rest []byte) {
	n := 4 + binary.BigEndian.Uint32(b)
	return b[4:n], b[n:]
}
