package scenarios

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// A slowJob needs a second to stop, and fails the test if it runs twice at once.
type slowJob struct {
	t       *testing.T
	running atomic.Int32
	began   capture.Events[time.Time]
}

func (j *slowJob) lead(ctx context.Context, _ member.Term) error {
	defer j.running.Add(-1)
	if n := j.running.Add(1); n > 1 {
		j.t.Errorf("%d calls of Lead are running, want 1", n)
	}
	j.began.Add(time.Now())
	<-ctx.Done()
	time.Sleep(time.Second)
	return nil
}

func removeMember(t *testing.T, kafka *membertest.Kafka, m *membertest.Member) {
	t.Helper()
	id, _ := m.Client().GroupMetadata()
	req := kmsg.LeaveGroupRequest{Group: "g", Members: []kmsg.LeaveGroupRequestMember{{MemberID: id}}}
	if _, err := req.RequestWith(t.Context(), clientWith(t, kafka.Client()...)); err != nil {
		t.Fatal(err)
	}
}

func TestTakeoverWaitsForALeaderThatWasReplaced(t *testing.T) {
	slowtest.SkipIfShort(t)
	for _, how := range []string{"removed", "instance ID taken"} {
		for phase := time.Duration(0); phase < time.Second; phase += 230 * time.Millisecond {
			t.Run(fmt.Sprint(how, " after ", phase), func(t *testing.T) {
				membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
					kafka.CreateTopic("t", 2)
					job := &slowJob{t: t}
					cfg := member.Config{Group: "g", Topics: []string{"t"}}
					cfg.Lead = job.lead
					if how != "removed" {
						cfg.Client = []kgo.Opt{kgo.InstanceID("i")}
					}
					former := kafka.Start(cfg, ignore)
					time.Sleep(10*time.Second + phase)
					kafka.Start(cfg, ignore)
					if how == "removed" {
						time.Sleep(10*time.Second + phase)
						removeMember(t, kafka, former)
					}
					time.Sleep(10 * time.Second)
					_ = former.Stop() // it may be fenced
					if got := len(job.began.All()); got != 2 {
						t.Errorf("got %d calls of Lead, want 2", got)
					}
				})
			})
		}
	}
}

func TestTakeoverFollowsAShutdownWithinThreeSeconds(t *testing.T) {
	slowtest.SkipIfShort(t)
	for _, phase := range []time.Duration{0, 1300 * time.Millisecond} {
		membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
			kafka.CreateTopic("t", 2)
			job := &slowJob{t: t}
			cfg := member.Config{Group: "g", Topics: []string{"t"}}
			cfg.Lead = job.lead
			former := kafka.Start(cfg, ignore)
			time.Sleep(5 * time.Second)
			kafka.Start(cfg, ignore)
			time.Sleep(10*time.Second + phase)
			if err := former.Stop(); err != nil {
				t.Fatal(err)
			}
			stopped := time.Now()
			time.Sleep(10 * time.Second)
			if gap := capture.Last(job.began.All()).Sub(stopped); gap < 2*time.Second || gap > 3*time.Second {
				t.Errorf("the next Lead began after %s, want 2 to 3 s", gap)
			}
		})
	}
}
