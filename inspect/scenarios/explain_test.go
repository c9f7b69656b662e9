package scenarios

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/explain"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

// countFindCoordinator counts the requests that could create __consumer_offsets.
func countFindCoordinator(fake *kafkatest.Cluster) *atomic.Int32 {
	var sent atomic.Int32
	fake.ControlKey(int16(kmsg.FindCoordinator), func(kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		sent.Add(1)
		return nil, nil, false
	})
	return &sent
}

// countGroupPolls counts DescribeGroups requests. Each one implies that the previous poll has
// completed.
func countGroupPolls(fake *kafkatest.Cluster) *atomic.Int32 {
	var polls atomic.Int32
	fake.ControlKey(int16(kmsg.DescribeGroups), func(kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		polls.Add(1)
		return nil, nil, false
	})
	return &polls
}

// afterPolls calls do in the background once the counter has grown by more, or the test ends.
func afterPolls(t *testing.T, polls *atomic.Int32, more int32, do func()) {
	t.Helper()
	until := polls.Load() + more
	done := make(chan struct{})
	go func() {
		defer close(done)
		for polls.Load() < until && t.Context().Err() == nil {
			time.Sleep(20 * time.Millisecond)
		}
		do()
	}()
	t.Cleanup(func() { <-done })
}

func explained(t *testing.T, in *inspect.Inspector, group string, lasts time.Duration) inspect.Answer[explain.Diagnosis] {
	t.Helper()
	answer, err := in.Explain(testContext(t), group, inspect.Explaining{For: lasts})
	if err != nil {
		t.Fatal(err)
	}
	return answer
}

// A hidden __consumer_offsets may be absent, so FindCoordinator must not be sent.
func TestExplainCreatesNoTopic(t *testing.T) {
	t.Parallel()
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t, kfake.SeedTopics(1, "orders"))
		hideOffsetsTopic(fake)
		sent := countFindCoordinator(fake)
		in := inspect.New(newClient(t, fake))
		joinGroup(t, fake, "workers", 1)
		sent.Store(0)
		answer := explained(t, in, "workers", 600*time.Millisecond)
		if n := sent.Load(); n != 0 || len(answer.Errors) > 0 || answer.Data.Members == nil || *answer.Data.Members != 1 {
			t.Errorf("got %d FindCoordinator requests and answer %+v, want none, one member and no errors", n, answer)
		}
		if v := answer.Data.Verdicts[0]; v.Cause != explain.Fine || !strings.Contains(fmt.Sprint(answer.Data.Unknown), "in-sync replicas") {
			t.Errorf("got verdict %+v, want Fine, with the coordinator's replicas unverified", v)
		}
	})
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t)
		hideOffsetsTopic(fake)
		rejectGroups(fake)
		sent := countFindCoordinator(fake)
		answer := explained(t, inspect.New(newClient(t, fake)), "workers", 600*time.Millisecond)
		if !slices.Contains(codes(answer.Errors), inspect.CodeNotAuthorized) || !strings.Contains(answer.Err().Error(), "cannot determine whether the group") {
			t.Errorf("got errors %+v, want NOT_AUTHORIZED, saying that the group's existence is unknown", answer.Errors)
		}
		if n := sent.Load(); n != 0 {
			t.Errorf("got %d FindCoordinator requests, which could create the topic; want 0", n)
		}
	})
}

// Stop still reads the log. A canceled context does not, and the answer says so.
func TestExplainReadsTheLogAfterStop(t *testing.T) {
	t.Parallel()
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t, kfake.SeedTopics(1, "orders"), kfake.SeedTopics(50, offsetsTopic))
		joinGroup(t, fake, "workers", 1)
		polls := countGroupPolls(fake)
		in := inspect.New(newClient(t, fake))
		stop := make(chan struct{})
		afterPolls(t, polls, 3, func() { close(stop) })
		timeoutCtx, cancel := context.WithTimeout(t.Context(), waitTimeout)
		defer cancel()
		answer, err := in.Explain(timeoutCtx, "workers", inspect.Explaining{For: time.Hour, Stop: stop})
		if err != nil || len(answer.Warnings)+len(answer.Errors) > 0 || answer.Data.State != "Stable" {
			t.Errorf("got error %v, answer %+v; want a stable group and no problems", err, answer)
		}

		for range 5 { // retry until the cancellation falls between polls; an aborted poll adds a warning
			ctx, interrupt := context.WithCancel(timeoutCtx)
			afterPolls(t, polls, 3, func() {
				time.Sleep(200 * time.Millisecond)
				interrupt()
			})
			answer, err = in.Explain(ctx, "workers", inspect.Explaining{For: time.Hour})
			interrupt()
			if len(answer.Warnings) == 0 {
				break
			}
		}
		if err != nil || len(answer.Errors) != 1 || !strings.HasPrefix(answer.Errors[0].Message, "interrupted") || len(answer.Warnings) > 0 || answer.Data.State != "Stable" {
			t.Fatalf("got error %v, answer %+v; want a stable group, one \"interrupted\" error and no warnings", err, answer)
		}
		if v := answer.Data.Verdicts[0]; v.Cause != explain.Unexplained || v.Sure != explain.Possible {
			t.Errorf("got verdict %+v, want Unexplained with certainty Possible", v)
		}
	})
}

// The timeline marks the periods covered by neither the log nor a successful poll.
func TestTimelineMarksGaps(t *testing.T) {
	t.Parallel()
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t, kfake.SeedTopics(1, "orders"), kfake.SeedTopics(50, offsetsTopic))
		member, _ := joinGroup(t, fake, "workers", 1).GroupMetadata()
		in := inspect.New(newClient(t, fake))
		call := func(how inspect.Explaining) *explain.Timeline {
			t.Helper()
			how.Timeline, how.For = true, 10*time.Second
			answer, err := in.Explain(t.Context(), "workers", how)
			if err != nil || answer.Data.Timeline == nil || len(answer.Data.Timeline.Clients) != 1 {
				t.Fatalf("got error %v, data %+v; want a timeline with one client", err, answer.Data)
			}
			return answer.Data.Timeline
		}
		if line := call(inspect.Explaining{}); len(line.Unseen) != 1 {
			t.Errorf("group not in the log: got gaps %v in %v, want one", line.Unseen, line.Span)
		}
		kafkatest.WriteLog(t, fake, inspect.OffsetsPartition("workers", 50), kafkatest.GroupRecord("workers", member, 1))
		if line := call(inspect.Explaining{}); len(line.Unseen) > 0 || line.To.Sub(line.From) < time.Hour {
			t.Errorf("with the log: got gaps %v in %v, want none in at least an hour", line.Unseen, line.Span)
		}
		if line := call(inspect.Explaining{NoLog: true}); len(line.Unseen) != 1 || !line.Unseen[0].From.Equal(line.From) || line.Unseen[0].To.Sub(line.From).Round(time.Minute) != time.Hour {
			t.Errorf("without the log: got gaps %v in %v, want the first hour", line.Unseen, line.Span)
		}
		began := time.Now()
		fake.ControlKey(int16(kmsg.DescribeGroups), func(req kmsg.Request) (kmsg.Response, error, bool) {
			fake.KeepControl()
			if since := time.Since(began); since < 3*time.Second || since > 6*time.Second {
				return nil, nil, false
			}
			resp := req.ResponseKind().(*kmsg.DescribeGroupsResponse)
			group := kmsg.NewDescribeGroupsResponseGroup()
			group.Group, group.ErrorCode = "workers", kerr.CoordinatorLoadInProgress.Code
			resp.Groups = append(resp.Groups, group)
			return resp, nil, true
		})
		line := call(inspect.Explaining{NoLog: true})
		if len(line.Unseen) != 2 || line.Unseen[1].To.Sub(line.Unseen[1].From).Round(time.Second) < 3*time.Second {
			t.Errorf("with failed polls: got gaps %v in %v, want a second gap of at least 3s", line.Unseen, line.Span)
		}
	})
}

// Failed polls cause warnings even if later ones succeed.
func TestExplainWarnsOfFailedPolls(t *testing.T) {
	t.Parallel()
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t, kfake.SeedTopics(1, "orders"), kfake.SeedTopics(50, offsetsTopic))
		joinGroup(t, fake, "workers", 1)
		fake.ControlKey(int16(kmsg.DescribeGroups), func(req kmsg.Request) (kmsg.Response, error, bool) {
			resp := req.ResponseKind().(*kmsg.DescribeGroupsResponse)
			group := kmsg.NewDescribeGroupsResponseGroup()
			group.Group, group.ErrorCode = "workers", kerr.CoordinatorLoadInProgress.Code
			resp.Groups = append(resp.Groups, group)
			return resp, nil, true // once
		})
		fake.ControlKey(int16(kmsg.OffsetFetch), func(req kmsg.Request) (kmsg.Response, error, bool) {
			fake.KeepControl()
			resp := req.ResponseKind().(*kmsg.OffsetFetchResponse)
			group := kmsg.NewOffsetFetchResponseGroup()
			group.Group, group.ErrorCode = "workers", kerr.GroupAuthorizationFailed.Code
			resp.Groups, resp.ErrorCode = append(resp.Groups, group), group.ErrorCode
			return resp, nil, true
		})
		polls, stop := countGroupPolls(fake), make(chan struct{})
		afterPolls(t, polls, 4, func() { close(stop) })
		ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
		defer cancel()
		answer, err := inspect.New(newClient(t, fake)).Explain(ctx, "workers", inspect.Explaining{For: time.Hour, Stop: stop})
		if err != nil || len(answer.Errors) > 0 || answer.Data.Members == nil {
			t.Errorf("got %+v, want members and no errors because the last polls succeeded", answer)
		}
		for _, want := range []string{"observations of the group are missing or incomplete: ", `DESCRIBE on the group "workers"`} {
			if !slices.ContainsFunc(answer.Warnings, func(p inspect.Problem) bool { return strings.Contains(p.Message, want) }) {
				t.Errorf("want a warning containing %q, got %+v", want, answer.Warnings)
			}
		}
	})
}

// recordKey encodes a key of __consumer_offsets.
func recordKey(kind int, names ...string) []byte {
	key := binary.BigEndian.AppendUint16(nil, uint16(kind))
	for _, name := range names {
		key = append(binary.BigEndian.AppendUint16(key, uint16(len(name))), name...)
	}
	return key
}

// memberRecord, epochRecord and targetRecord encode the records of a KIP-848 group.
func memberRecord(group, id, host string) kgo.Record {
	value := []byte{0, 0, 0, 0} // version 0, no instance ID, no rack
	for _, s := range []string{"client", host} {
		value = append(append(value, byte(len(s)+1)), s...)
	}
	value = append(append(value, 2, 7), "orders"...)
	value = append(value, 0, 0, 0, 3, 0xe8, 0, 0) // no regex, 1 s, no assignor, no tags
	return kgo.Record{Key: recordKey(5, group, id), Value: value}
}

func epochRecord(group string, epoch int32) kgo.Record {
	return kgo.Record{Key: recordKey(3, group), Value: append(binary.BigEndian.AppendUint32([]byte{0, 0}, uint32(epoch)), 0)}
}

func targetRecord(group, id string) kgo.Record {
	return kgo.Record{Key: recordKey(7, group, id), Value: []byte{0, 0, 1, 0}}
}

// describeModern makes the fake describe a stable KIP-848 group.
func describeModern(fake *kafkatest.Cluster, group string, epoch int32, ids ...string) {
	fake.ControlKey(int16(kmsg.ConsumerGroupDescribe), func(req kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		resp := req.ResponseKind().(*kmsg.ConsumerGroupDescribeResponse)
		g := kmsg.NewConsumerGroupDescribeResponseGroup()
		g.Group, g.State, g.Epoch = group, "Stable", epoch
		for _, id := range ids {
			m := kmsg.NewConsumerGroupDescribeResponseGroupMember()
			m.MemberID, m.ClientID, m.ClientHost, m.MemberEpoch, m.MemberType = id, "client", "/"+id, epoch, 1
			g.Members = append(g.Members, m)
		}
		resp.Groups = append(resp.Groups, g)
		return resp, nil, true
	})
}

// Every epoch writes a target per member, which pushes the member records beyond the read limit.
func TestExplainKnowsTheMembersOfALargeGroup(t *testing.T) {
	slowtest.SkipIfShort(t)
	t.Parallel()
	const count, epochs = 400, 27
	var ids []string
	for i := range count + 1 {
		ids = append(ids, fmt.Sprintf("m-%03d", i))
	}
	records := make([]kgo.Record, 0, count*(epochs+2))
	for _, id := range ids[:count] {
		records = append(records, memberRecord("workers", id, id))
	}
	// One extra member joins and leaves repeatedly.
	there := false
	for epoch := range int32(epochs) {
		members := ids[:count]
		if last := ids[count]; there {
			records = append(records, kgo.Record{Key: recordKey(7, "workers", last)}, kgo.Record{Key: recordKey(5, "workers", last)})
		} else {
			members = ids
			records = append(records, memberRecord("workers", last, last))
		}
		there = !there
		records = append(records, epochRecord("workers", epoch+1))
		for _, id := range members {
			records = append(records, targetRecord("workers", id))
		}
	}
	for _, test := range []struct {
		name   string
		budget int64
		shown  bool
		cut    bool
	}{
		{"whole log", 500_000, false, false},
		{"truncated log", int64(20 * count), true, true},
		{"truncated log, group not described", int64(20 * count), false, true},
	} {
		t.Run(test.name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				fake := newFake(t, kfake.SeedTopics(50, offsetsTopic))
				writeLog(t, fake, "workers", records...)
				if test.shown {
					describeModern(fake, "workers", epochs, ids...)
				}
				in := inspect.New(newClient(t, fake), inspect.LogBudget(test.budget, 64<<20, time.Minute))
				answer := explained(t, in, "workers", 600*time.Millisecond)
				cut := slices.Contains(codes(answer.Warnings), inspect.CodeLogTruncated)
				if cut != test.cut {
					t.Errorf("got warnings %+v, want truncated: %t", answer.Warnings, test.cut)
				}
				d := answer.Data
				if test.cut && !test.shown {
					if d.Rebalances > 0 {
						t.Errorf("got diagnosis %+v, want no rebalances because the membership is unknown", d)
					}
					return
				}
				if len(d.Verdicts) != 1 || d.Verdicts[0].Cause != explain.LeavesRepeatedly || d.Rebalances < 15 {
					t.Errorf("got diagnosis %+v, want only LeavesRepeatedly, with at least 15 rebalances", d)
				}
				for _, m := range d.Verdicts[0].Members {
					if m.ID != ids[count] {
						t.Errorf("got %s blamed, want only the member that left: %+v", m.ID, d)
					}
				}
			})
		})
	}
}

// During a gradual scale-down, the leaving members joined before the part of the log that is read.
func TestExplainReconstructsEarlierMembers(t *testing.T) {
	slowtest.SkipIfShort(t)
	t.Parallel()
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		const count, epochs = 400, 28
		var ids []string
		records := []kgo.Record{}
		for i := range count {
			ids = append(ids, fmt.Sprintf("m-%03d", i))
			records = append(records, memberRecord("workers", ids[i], ids[i]))
		}
		for epoch := range epochs {
			if epoch > 0 {
				records = append(records, kgo.Record{Key: recordKey(7, "workers", ids[0])}, kgo.Record{Key: recordKey(5, "workers", ids[0])})
				ids = ids[1:]
			}
			records = append(records, epochRecord("workers", int32(epoch+1)))
			for _, id := range ids {
				records = append(records, targetRecord("workers", id))
			}
		}
		fake := newFake(t, kfake.SeedTopics(50, offsetsTopic))
		writeLog(t, fake, "workers", records...)
		describeModern(fake, "workers", epochs, ids...)
		for _, budget := range []int64{500_000, 20 * count} {
			answer := explained(t, inspect.New(newClient(t, fake), inspect.LogBudget(budget, 64<<20, time.Minute)), "workers", 600*time.Millisecond)
			d := answer.Data
			if len(d.Verdicts) != 1 || len(d.Accounts) != 1 || d.Accounts[0].Cause != explain.Fine || !strings.Contains(d.Verdicts[0].Says, "members went") || d.Rebalances < 15 {
				t.Errorf("budget of %d records: got %+v, want a Fine scale-down with at least 15 rebalances", budget, d)
			}
		}
	})
}
