package act_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/act"
	"github.com/groupkit/groupkit/inspect/predict"
	"github.com/groupkit/groupkit/internal/shell"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

// newGroup is a fake cluster with the group "workers", which committed 3 in orders-0, 4 in
// orders-1 and 5 in returns-0.
func newGroup(t *testing.T) (*kafkatest.Cluster, *kgo.Client) {
	t.Helper()
	fake := kafkatest.NewCluster(t, kfake.SeedTopics(2, "orders"), kfake.SeedTopics(1, "returns"))
	client := fake.NewClient(t)
	offsets := kadm.Offsets{}
	offsets.AddOffset("orders", 0, 3, -1)
	offsets.AddOffset("orders", 1, 4, -1)
	offsets.AddOffset("returns", 0, 5, -1)
	if err := kadm.NewClient(client).CommitAllOffsets(t.Context(), "workers", offsets); err != nil {
		t.Fatal(err)
	}
	return fake, client
}

// join runs a member that consumes topic until stop is called or the test ends.
func join(t *testing.T, fake *kafkatest.Cluster, topic string, options ...kgo.Opt) (stop func()) {
	t.Helper()
	client := fake.NewClient(t, append(options, kgo.ConsumerGroup("workers"), kgo.ConsumeTopics(topic), kgo.DisableAutoCommit())...)
	polling, cancel := context.WithCancel(context.Background())
	polled := make(chan struct{})
	go func() {
		defer close(polled)
		for polling.Err() == nil {
			client.PollFetches(polling)
		}
	}()
	stop = func() { cancel(); <-polled; client.Close() }
	t.Cleanup(stop)
	if _, err := fake.WaitGroupStable(t.Context(), "workers", 1); err != nil {
		t.Fatal(err)
	}
	return stop
}

func committed(t *testing.T, client *kgo.Client) int {
	t.Helper()
	offsets, err := kadm.NewClient(client).FetchOffsets(t.Context(), "workers")
	if err != nil {
		t.Fatal(err)
	}
	n := 0
	offsets.Each(func(kadm.OffsetResponse) { n++ })
	return n
}

func TestDeleteGroup(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		_, client := newGroup(t)
		actor := act.New(client)
		preview, err := actor.PreviewDeleteGroup(t.Context(), "workers")
		if err != nil || len(preview.Errors) > 0 || preview.Data.Done || len(preview.Data.Offsets) != 3 || committed(t, client) != 3 {
			t.Fatalf("preview: got %v, %+v, want 3 offsets and nothing deleted", err, preview)
		}
		answer, err := actor.DeleteGroup(t.Context(), "workers")
		if err != nil || !answer.Data.Done || !answer.Data.Offsets[0].Done {
			t.Errorf("got %v, %+v, want the group and its offsets deleted", err, answer)
		}
		answer, err = actor.DeleteGroup(t.Context(), "workers")
		if err != nil || answer.Data != nil || len(answer.Errors) != 1 || answer.Errors[0].Code != inspect.CodeGroupNotFound {
			t.Errorf("second deletion: got %v, %+v, want GROUP_NOT_FOUND", err, answer)
		}
	})
}

func TestMembersBlockDeletion(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake, client := newGroup(t)
		join(t, fake, "orders", kgo.InstanceID("web-1"))
		actor := act.New(client)
		_, err := actor.DeleteGroup(t.Context(), "workers")
		if p, ok := errors.AsType[inspect.Problem](err); !ok || p.Code != act.CodeGroupNotEmpty || !strings.Contains(p.Message, "--instance web-1") {
			t.Errorf("DeleteGroup: got %v, want NON_EMPTY_GROUP naming web-1", err)
		}
		_, err = actor.DeleteOffsets(t.Context(), "workers", predict.TopicPartition{Topic: "orders", Partition: 1})
		if p, ok := errors.AsType[inspect.Problem](err); !ok || p.Code != act.CodeSubscribed {
			t.Errorf("DeleteOffsets of a subscribed topic: got %v, want GROUP_SUBSCRIBED_TO_TOPIC", err)
		}
		if n := committed(t, client); n != 3 {
			t.Errorf("got %d offsets, want 3", n)
		}
		answer, err := actor.DeleteOffsets(t.Context(), "workers", predict.TopicPartition{Topic: "returns", Partition: predict.AllPartitions})
		if err != nil || !answer.Data.Done || committed(t, client) != 2 {
			t.Errorf("DeleteOffsets of another topic: got %v, %+v, want its offset deleted", err, answer)
		}
	})
}

func TestDeleteOffsets(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		_, client := newGroup(t)
		answer, err := act.New(client).DeleteOffsets(t.Context(), "workers",
			predict.TopicPartition{Topic: "orders", Partition: 1}, predict.TopicPartition{Topic: "orders", Partition: 7})
		if err != nil || len(answer.Data.Offsets) != 1 || answer.Data.Offsets[0].Offset != 4 || !answer.Data.Offsets[0].Done {
			t.Errorf("got %v, %+v, want offset 4 deleted", err, answer)
		}
		if len(answer.Errors) != 1 || answer.Errors[0].Code != act.CodeNotCommitted || answer.Errors[0].Target != "orders-7" {
			t.Errorf("got errors %+v, want NOTHING_COMMITTED for orders-7", answer.Errors)
		}
		if n := committed(t, client); n != 2 {
			t.Errorf("got %d offsets, want 2", n)
		}
	})
}

func TestRemoveMembers(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake, client := newGroup(t)
		actor := act.New(client)
		join(t, fake, "orders", kgo.InstanceID("web-1"))() // a stopped static member stays in the group
		preview, err := actor.PreviewRemoveMembers(t.Context(), "workers", act.Instance("web-1"))
		if err != nil || len(preview.Data.Members) != 1 || preview.Data.Members[0].Done {
			t.Fatalf("preview: got %v, %+v, want one member, not removed", err, preview)
		}
		answer, err := actor.RemoveMembers(t.Context(), "workers", act.MemberID(preview.Data.Members[0].ID), act.Instance("web-1"), act.Instance("web-2"))
		if err != nil || !answer.Data.Done || len(answer.Data.Members) != 1 {
			t.Errorf("got %v, %+v, want one member removed", err, answer)
		}
		if len(answer.Errors) != 1 || answer.Errors[0].Code != act.CodeMemberNotFound || !strings.Contains(answer.Errors[0].Message, "web-2") {
			t.Errorf("got errors %+v, want MEMBER_NOT_FOUND for web-2", answer.Errors)
		}
		if deleted, err := actor.DeleteGroup(t.Context(), "workers"); err != nil || !deleted.Data.Done {
			t.Errorf("DeleteGroup after the removal: got error %v, want the group deleted", err)
		}
	})
}

// The first named partition has no committed offset.
func TestSubscriptionsCountWithoutCommits(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake, client := newGroup(t)
		join(t, fake, "orders")
		answer, err := act.New(client).DeleteOffsets(t.Context(), "workers",
			predict.TopicPartition{Topic: "orders", Partition: 5}, predict.TopicPartition{Topic: "orders"}, predict.TopicPartition{Topic: "returns", Partition: predict.AllPartitions})
		if p, ok := errors.AsType[inspect.Problem](err); !ok || p.Code != act.CodeSubscribed || p.Target != "orders" {
			t.Errorf("got error %v, want GROUP_SUBSCRIBED_TO_TOPIC for orders", err)
		}
		if len(answer.Errors) != 2 || answer.Errors[1].Code != act.CodeNotCommitted || answer.Errors[1].Target != "orders-5" {
			t.Errorf("got errors %+v, want two, the second NOTHING_COMMITTED for orders-5", answer.Errors)
		}
		if n := committed(t, client); n != 3 {
			t.Errorf("got %d offsets, want 3", n)
		}
	})
}

func TestOffsetsThatCannotBeReadAreNotDeleted(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake, client := newGroup(t)
		actor := act.New(client)
		for name, remove := range map[string]func() (inspect.Answer[*act.Removal], error){
			"group": func() (inspect.Answer[*act.Removal], error) { return actor.DeleteGroup(t.Context(), "workers") },
			"offsets": func() (inspect.Answer[*act.Removal], error) {
				return actor.DeleteOffsets(t.Context(), "workers", predict.TopicPartition{Topic: "orders"})
			},
		} {
			fake.ControlKey(int16(kmsg.OffsetFetch), func(req kmsg.Request) (kmsg.Response, error, bool) {
				resp := req.ResponseKind().(*kmsg.OffsetFetchResponse)
				for _, requested := range req.(*kmsg.OffsetFetchRequest).Groups {
					group := kmsg.NewOffsetFetchResponseGroup()
					group.Group, group.ErrorCode = requested.Group, kerr.GroupAuthorizationFailed.Code
					resp.Groups = append(resp.Groups, group)
				}
				return resp, nil, true
			})
			answer, err := remove()
			if p, ok := errors.AsType[inspect.Problem](err); !ok || p.Code != inspect.CodeNotAuthorized || !strings.Contains(p.Message, "read the offsets") {
				t.Errorf("%s: got error %v, want NOT_AUTHORIZED for reading the offsets", name, err)
			}
			if len(answer.Errors) != 1 || answer.Data.Done {
				t.Errorf("%s: got %+v, want one error and nothing deleted", name, answer)
			}
			if n := committed(t, client); n != 3 {
				t.Errorf("%s: got %d offsets, want 3", name, n)
			}
		}
	})
}

func TestDeleteShareGroup(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake, client := newGroup(t)
		sharing := fake.NewClient(t, kgo.ShareGroup("queue"), kgo.ConsumeTopics("returns"))
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		sharing.PollFetches(ctx)
		sharing.Close()
		answer, err := act.New(client).DeleteGroup(t.Context(), "queue")
		if err != nil || !answer.Data.Done || len(answer.Data.Offsets) != 1 || answer.Data.Offsets[0].Topic != "returns" {
			t.Errorf("got %v, %+v, want the group deleted with its offset in returns", err, answer)
		}
	})
}

func TestSuggestedCommandsAreQuoted(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake, client := newGroup(t)
		join(t, fake, "orders", kgo.InstanceID("web 1; date"))
		_, err := act.New(client).DeleteGroup(t.Context(), "workers")
		if command := "group remove-member workers --instance " + shell.Join("web 1; date"); err == nil || !strings.HasSuffix(err.Error(), command) {
			t.Errorf("got error %v, want it to end with %q", err, command)
		}
	})
}

func TestDeleteOffsetsOfAShareGroup(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake, client := newGroup(t)
		sharing := fake.NewClient(t, kgo.ShareGroup("queue"), kgo.ConsumeTopics("orders"))
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		sharing.PollFetches(ctx)
		sharing.Close()
		actor := act.New(client)
		_, err := actor.DeleteOffsets(t.Context(), "queue", inOrders(0))
		if p, ok := errors.AsType[inspect.Problem](err); !ok || p.Code != act.CodeWholeTopics {
			t.Errorf("one partition: got %v, want WHOLE_TOPICS_ONLY", err)
		}
		answer, err := actor.DeleteOffsets(t.Context(), "queue", inOrders(predict.AllPartitions))
		if err != nil || !answer.Data.Done || len(answer.Data.Offsets) != 2 || !warns(answer, act.CodeNoUndo) {
			t.Errorf("the whole topic: got %v, %+v, want 2 offsets deleted, with NO_UNDO", err, answer)
		}
		if left, err := actor.PreviewDeleteGroup(t.Context(), "queue"); err != nil || left.Data != nil && len(left.Data.Offsets) != 0 {
			t.Errorf("got %v, %+v, want no offsets left", err, left.Data)
		}
	})
}
