package main

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

func TestOffsetsLoadUsage(t *testing.T) {
	for args, wantText := range map[string]string{
		"--for 0s":     "positive duration",
		"--for 2h":     "at most 1h",
		"--timeout 0s": "invalid --timeout",
		"orders":       `"orders"`,
	} {
		runArgs(t, strings.Fields("-b x offsets load "+args)...).wantCode(exit.Usage).wantNoStdout().wantOneErrorLine().wantStderr(wantText)
	}
}

func TestOffsetsLoadOmitsIdlePartitions(t *testing.T) {
	slowtest.SkipIfShort(t)
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newCluster(t)
		wantPartitions := func(want int, args ...string) {
			t.Helper()
			time.AfterFunc(time.Second, func() { kafkatest.WriteLog(t, fake.Cluster, 7, kafkatest.GroupRecord("busy", "a", 1)) })
			result := fake.run(t, append([]string{"offsets", "load"}, args...)...)
			rows := strings.Split(strings.Split(result.stdout, "\n\n")[1], "\n")[1:]
			hasBusy := slices.ContainsFunc(rows, func(row string) bool { return strings.HasPrefix(row, "7 ") })
			result.check(len(rows) == want && hasBusy, "%d partitions, with partition 7", want)
		}
		fake.run(t, "offsets", "load").wantCode(exit.OK).wantNotInStdout("\nPARTITION")
		wantPartitions(1)
		wantPartitions(50, "-o", "wide")

		// A partition whose rate is unknown may be the overloaded one.
		fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.ListOffsets}, Topic: "__consumer_offsets", Partitions: []int32{9}, Err: kerr.UnknownServerError, Count: -1})
		wantPartitions(2)
	})
}

func TestOffsetsLoadShowsTheBusiestGroups(t *testing.T) {
	slowtest.SkipIfShort(t)
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newCluster(t)
		// During the next sample, group-N writes N records.
		write := func() {
			time.AfterFunc(time.Second, func() {
				for group := 1; group <= 12; group++ {
					for range group {
						kafkatest.WriteLog(t, fake.Cluster, int32(group), kafkatest.GroupRecord(fmt.Sprint("group-", group), "a", 1))
					}
				}
			})
		}
		fake.run(t, "offsets", "load").wantCode(exit.OK).wantStdout("No group wrote in 5s.")

		write()
		result := fake.run(t, "offsets", "load", "--for", "20s") // longer than the timeout
		result.mustSucceed()
		tables := strings.Split(strings.TrimSuffix(result.stdout, "\n"), "\n\n")
		for _, table := range tables {
			aligned(t, table)
		}
		groups := strings.Split(tables[len(tables)-1], "\n")
		first := strings.Fields(groups[1])
		result.check(len(tables) == 3 && len(groups) == 11 && first[0] == "group-12" && first[3] == "0.6", "ten groups, first group-12 with 0.6 records a second")
		result.wantNotInStdout("ESTIMATED")

		write()
		fake.run(t, "offsets", "load", "-o", "wide").wantStdout("group-1 ")
		write()
		wantShapes(t, fake, map[string]string{"offsets-load": "offsets load"})

		fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Topic: "__consumer_offsets", Err: kerr.TopicAuthorizationFailed, Count: -1})
		write()
		fake.run(t, "offsets", "load").wantCode(exit.Partial).wantStdout(" 2.4 ").wantStdout("The groups are unknown.").wantStderr("READ on the topic __consumer_offsets")
	})
}
