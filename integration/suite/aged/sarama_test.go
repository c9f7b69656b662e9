package aged

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/transact"
)

// A saramaVersion is selected by the module in which testdata/sarama is built.
type saramaVersion struct{ name, module string }

var (
	currentSarama = saramaVersion{"sarama", "."}                   // commits the leader epoch that it has fetched
	gokasSarama   = saramaVersion{"old-sarama", "testdata/sarama"} // commits the leader epoch 0
)

func (v saramaVersion) build(t *testing.T) (binary string) {
	source, err := filepath.Abs("testdata/sarama/main.go")
	must(t, err)
	binary = filepath.Join(t.TempDir(), v.name)
	if out, err := exec.CommandContext(t.Context(), "go", "-C", v.module, "build", "-o", binary, source).CombinedOutput(); err != nil {
		t.Fatalf("building %s: %v: %s", v.name, err, out)
	}
	return binary
}

// orders gets live traffic throughout.
const orders, orderPartitions = "orders", 2

type position struct {
	partition int32
	offset    int64
}

// A program consumes orders in a group until ctx is canceled.
type program func(ctx context.Context, group string, handled func(position)) error

// A migration is a group that moves between sarama and groupkit in rolling deploys.
type migration struct {
	admin        *kadm.Client
	group        string
	sarama, ours program
	handled      capture.Counter[position]
	stop         func() // the program that runs
}

// startMigrations deploys each way of consuming, and rolls it back. That leaves sarama with a leader epoch to repeat.
func (a *aged) startMigrations(t *testing.T, versions []saramaVersion) (all []*migration) {
	a.createTopic(t, orders, orderPartitions, nil)
	a.createTopic(t, "copies", 1, nil)
	producer := harness.NewClient(t, a.cluster, kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
	repeat(t, 50*time.Millisecond, func(ctx context.Context) { producer.ProduceSync(ctx, &kgo.Record{Topic: orders}) })

	for _, version := range versions {
		sarama := a.saramaProgram(version.build(t))
		for name, ours := range map[string]program{"member": a.runMember, "transact": a.runTransact, "hooks": a.runHooks} {
			m := &migration{admin: a.admin, group: migratingGroup(version.name + "-to-" + name), sarama: sarama, ours: ours, stop: func() {}}
			all = append(all, m)
		}
	}
	for _, step := range []func(*migration) program{saramaOf, oursOf, saramaOf} {
		deployAll(t, all, step)
	}
	return all
}

// migratingGroup returns a name that stays out of the prepared partitions of __consumer_offsets, like the second group
// that transact derives from it.
func migratingGroup(prefix string) string {
	for i := 0; ; i++ {
		name := groupIn(otherLog, fmt.Sprint(prefix, "-", i))
		if inspect.OffsetsPartition(name+memberbytes.TransactSuffix, offsetsPartitions) == otherLog {
			return name
		}
	}
}

func saramaOf(m *migration) program { return m.sarama }
func oursOf(m *migration) program   { return m.ours }

// finishMigrations deploys and rolls back again, now that the committed epochs are outdated.
func finishMigrations(t *testing.T, all []*migration) {
	deployAll(t, all, oursOf)
	deployAll(t, all, saramaOf)
	for _, m := range all {
		m.stop()
		counts := m.handled.Counts()
		for p := range counts {
			if before := (position{p.partition, p.offset - 1}); p.offset > 0 && counts[before] == 0 {
				t.Errorf("%s has lost the record %v", m.group, before)
			}
		}
	}
}

// deployAll starts the next program of each group, and stops the former one once both are members.
func deployAll(t *testing.T, all []*migration, next func(*migration) program) {
	var retirements []func()
	for _, m := range all {
		retirements = append(retirements, m.start(t, next(m)))
	}
	for _, retire := range retirements {
		retire()
	}
	awaitCommits(t, all, func(kadm.OffsetResponse, kadm.ListedOffset) bool { return true })
}

// start starts a program, which must get no record that is committed by now.
func (m *migration) start(t *testing.T, next program) (retireFormer func()) {
	floor := commitsOf(t, m.admin, m.group, orders)
	var hasHandled atomic.Bool
	var reportReplay sync.Once
	stopFormer := m.stop
	m.stop = run(t, func(ctx context.Context) error {
		return next(ctx, m.group, func(p position) {
			if commit := floor[p.partition]; p.offset < commit.At {
				reportReplay.Do(func() { t.Errorf("%s got the offset %d, want none before its commit %+v", m.group, p.offset, commit) })
			}
			m.handled.Add(p)
			hasHandled.Store(true)
		})
	})
	return func() {
		harness.Eventually(t, "the new member of "+m.group+" consumes", func() (bool, string) { return hasHandled.Load(), "no record" })
		stopFormer()
	}
}

// awaitOutdatedEpochs waits until sarama has committed records of the current leaders with an earlier epoch.
func awaitOutdatedEpochs(t *testing.T, all []*migration) {
	awaitCommits(t, all, func(commit kadm.OffsetResponse, end kadm.ListedOffset) bool {
		return commit.LeaderEpoch >= 0 && commit.LeaderEpoch < end.LeaderEpoch
	})
}

// awaitCommits waits until every group has a wanted commit past the present end of each partition.
func awaitCommits(t *testing.T, all []*migration, isWanted func(commit kadm.OffsetResponse, end kadm.ListedOffset) bool) {
	var ends kadm.ListedOffsets
	retry(t, "the ends are listed", func() (err error) {
		ends, err = all[0].admin.ListEndOffsets(t.Context(), orders)
		return cmp.Or(err, ends.Error())
	})
	for _, m := range all {
		for partition, end := range ends[orders] {
			harness.Eventually(t, m.group+" has committed new records", func() (bool, string) {
				commit := commitsOf(t, m.admin, m.group, orders)[partition]
				return commit.At > end.Offset && isWanted(commit, end), fmt.Sprintf("the commit %+v and the end %+v", commit, end)
			})
		}
	}
}

// checkIdleTakeover starts a leader on partitions without new records. It stores its token with an offset that sarama
// has committed, and the next owner trusts any epoch that comes with metadata.
func (a *aged) checkIdleTakeover(t *testing.T) {
	group := groupIn(otherLog, harness.UniqueName(t, "idle"))
	var offsets kadm.Offsets
	for topic, log := range a.logs {
		offsets.AddOffset(topic, 0, log.stable, 0)
	}
	retry(t, "the offsets are committed", func() error { return a.admin.CommitAllOffsets(t.Context(), group, offsets) })
	if handled := a.runLeader(t, group, kgo.NewOffset().AtStart()); len(handled) > 0 {
		t.Errorf("got the records %v, want none", handled)
	}
	tokens := 0
	for topic := range a.logs {
		commit := commitsOf(t, a.admin, group, topic)[0]
		if commit.Metadata == "" {
			continue
		}
		tokens++
		if commit.LeaderEpoch == 0 {
			t.Errorf("got the commit %+v, want it without the outdated epoch", commit)
		}
	}
	if tokens == 0 {
		t.Error("got no commit with a token, want one")
	}
}

func (a *aged) saramaProgram(binary string) program {
	return func(ctx context.Context, group string, handled func(position)) error {
		command := exec.CommandContext(ctx, binary, strings.Join(a.cluster.Seeds(), ","), group, orders)
		command.Stderr = os.Stderr
		stdin, inErr := command.StdinPipe()
		stdout, outErr := command.StdoutPipe()
		if err := cmp.Or(inErr, outErr); err != nil {
			return err
		}
		command.Cancel, command.WaitDelay = stdin.Close, harness.Patience
		if err := command.Start(); err != nil {
			return err
		}
		for lines := bufio.NewScanner(stdout); lines.Scan(); {
			var p position
			if _, err := fmt.Sscan(lines.Text(), &p.partition, &p.offset); err != nil {
				return err
			}
			handled(p)
		}
		if err := command.Wait(); !errors.Is(err, context.Canceled) {
			return fmt.Errorf("sarama has exited: %w", err)
		}
		return nil
	}
}

// migrationProtocols are those of the migration guide.
var migrationProtocols = []member.Protocol{{Assignor: assign.CooperativeSticky()}, {Assignor: assign.Range()}}

func (a *aged) newMember(group string) (*member.Member, error) {
	return member.New(member.Config{
		Group: group, Topics: []string{orders}, Protocols: migrationProtocols,
		Client: []kgo.Opt{kgo.SeedBrokers(a.cluster.Seeds()...)}, Logger: slog.New(slog.DiscardHandler),
	})
}

func (a *aged) runMember(ctx context.Context, group string, handled func(position)) error {
	m, err := a.newMember(group)
	if err != nil {
		return err
	}
	return m.RunUntil(ctx, member.Each(func(_ context.Context, r *kgo.Record) error {
		time.Sleep(time.Millisecond)
		handled(position{r.Partition, r.Offset})
		return nil
	}))
}

func (a *aged) runTransact(ctx context.Context, group string, handled func(position)) error {
	m, err := a.newMember(group)
	if err != nil {
		return err
	}
	return transact.Run(ctx, m, func(_ context.Context, r *kgo.Record) ([]*kgo.Record, error) {
		handled(position{r.Partition, r.Offset})
		return []*kgo.Record{{Topic: "copies"}}, nil
	})
}

func (a *aged) runHooks(ctx context.Context, group string, handled func(position)) error {
	hooks, err := member.NewHooks(member.HooksConfig{Protocols: migrationProtocols, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		return err
	}
	client, err := hooks.NewClient(kgo.SeedBrokers(a.cluster.Seeds()...), kgo.ConsumerGroup(group), kgo.ConsumeTopics(orders))
	if err != nil {
		return err
	}
	defer client.Close()
	for ctx.Err() == nil {
		client.PollFetches(ctx).EachRecord(func(r *kgo.Record) { handled(position{r.Partition, r.Offset}) })
	}
	return nil
}
