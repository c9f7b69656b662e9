package main

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/session"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

// A zooKeeperCluster has the group g with lag in the topic orders.
type zooKeeperCluster struct {
	*kafkatest.ZooKeeper
	t           *testing.T
	fake        *kafkatest.Cluster
	environment map[string]string
}

func newZooKeeperCluster(t *testing.T, versions kfake.Opt) zooKeeperCluster {
	fake := kafkatest.NewCluster(t, kfake.NumBrokers(1), kfake.SeedTopics(1, "orders", "__consumer_offsets"), versions)
	client := fake.NewClient(t)
	if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Timestamp: time.Now().Add(-time.Hour)}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	var offsets kadm.Offsets
	offsets.AddOffset("orders", 0, 0, -1)
	if err := kadm.NewClient(client).CommitAllOffsets(t.Context(), "g", offsets); err != nil {
		t.Fatal(err)
	}
	return zooKeeperCluster{ZooKeeper: fake.NewZooKeeper(t, kmsg.DescribeConfigs), t: t, fake: fake}
}

func (c zooKeeperCluster) run(command string) outcome {
	c.t.Helper()
	env := session.Environment{Dial: c.Dial, Getenv: func(name string) string { return c.environment[name] }}
	return runIn(c.t, env, strings.Fields(command+" -b "+c.fake.ListenAddrs()[0])...)
}

// readingCommands are the commands that can use topic configs, with a part of their output.
var readingCommands = map[string]string{
	"group list --lag": "AGE", "group describe g": "AGE", "group explain g": "EMPTY", "group coordinator g": "yes",
	"topic leaders": "orders", "impact --brokers-down 0 -o wide": "orders", "elect preferred orders:0": "orders",
}

func TestZooKeeperOutageBlocksNoThreadByDefault(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		c := newZooKeeperCluster(t, kafkatest.WithoutKRaft())
		kafkatest.ShowZooKeeper(t, c.fake)
		c.StopFor(time.Hour)
		for command, want := range readingCommands {
			c.run(command).wantStdout(want).wantNotInStderr("may be down")
		}
		c.run("watch groups g --for 30s --stall-after 5s").wantCode(exit.OK)
		if got := c.Blocked(); got != 0 {
			t.Errorf("got %d blocked threads, want 0", got)
		}
	})
}

func TestZooKeeperCommandsThatNeedConfigsNameTheFlag(t *testing.T) {
	const flag = "--skip-topic-configs=false"
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		c := newZooKeeperCluster(t, kafkatest.WithoutKRaft())
		kafkatest.ShowZooKeeper(t, c.fake)
		for _, command := range []string{"topic leaders --under-min-isr", "impact --brokers-back 0"} {
			c.run(command).wantCode(exit.Partial).wantStderr(flag).wantStderr("can block the brokers")
			c.run(command + " " + flag).wantNotInStderr(flag)
		}
		c.run("topic leaders --under-min-isr " + flag).wantCode(exit.OK)
		for _, command := range []string{"topic leaders --offline", "group coordinator g", "group describe g --max-lag 5"} {
			c.run(command).wantCode(exit.OK).wantNotInStderr("topic configs")
		}
	})
}

// The brokers show neither ZooKeeper nor KRaft.
func TestZooKeeperOutage(t *testing.T) {
	for command, want := range readingCommands {
		t.Run(command, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				c := newZooKeeperCluster(t, kafkatest.WithoutKRaft())
				healthy := c.run(command).wantStdout(want).wantNotInStderr("are not available").wantNotInStderr("may be down")
				c.StopFor(time.Hour)
				c.run(command + " --skip-topic-configs").wantCode(healthy.code).wantStdout(want).wantNotInStderr("may be down")
				if got := c.Blocked(); got != 0 {
					t.Errorf("got %d blocked threads with the flag, want 0", got)
				}
				c.run(command).wantCode(healthy.code).wantStdout(want).wantStderr("ZooKeeper may be down").wantStderr("--skip-topic-configs")
				if got := c.Blocked(); got != 1 {
					t.Errorf("got %d blocked threads, want 1", got)
				}
			})
		})
	}
}

func TestZooKeeperConfigsArriveOverASlowLink(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		c := newZooKeeperCluster(t, kafkatest.WithoutKRaft())
		c.SetLatency(200*time.Millisecond, 0)
		c.run("group list --lag").wantStdout("LOST-IN").wantNoStderr()
		c.run("group explain g").wantNotInStderr("ZooKeeper")
		c.run("topic leaders --under-min-isr").wantCode(exit.OK)
	})
}

func TestSkipTopicConfigsLeavesThemUnknown(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		c := newZooKeeperCluster(t, kafkatest.WithoutKRaft())
		const flag = " --skip-topic-configs"
		c.run("group list --lag --max-lag 5" + flag).wantCode(exit.OK).wantNoStderr()
		c.run("topic leaders --under-min-isr" + flag).wantCode(exit.Partial).wantStderr(flag)
		c.run("group explain g -o json" + flag).wantStdout("topic configs are not read")
		c.run("impact --brokers-back 0 -o json" + flag).wantCode(exit.Partial).wantStdout(`"underMinIsr": null`)
		c.run("impact --brokers-down 0 --clean -o json" + flag).wantCode(exit.LimitExceeded).
			wantStdout(`"underMinIsr": null`).wantStdout("replicate __consumer_offsets")
		c.run("elect preferred orders:0" + flag).wantStderr("topic configs are not read")
	})
}

func TestZooKeeperOutageKeepsTheExitCodesOfLagChecks(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		c := newZooKeeperCluster(t, kafkatest.WithoutKRaft())
		c.StopFor(time.Hour)
		for _, command := range []string{"group list --lag", "group describe g"} {
			for _, flag := range []string{"", " --skip-topic-configs"} {
				c.run(command + flag + " --max-lag 5 --max-age 2h").wantCode(exit.OK)
				c.run(command + flag + " --max-lag 0").wantCode(exit.LimitExceeded)
				c.run(command + flag + " --max-age 5m").wantCode(exit.LimitExceeded)
			}
		}
	})
}

func TestSkipTopicConfigsAsASetting(t *testing.T) {
	slowtest.SkipIfShort(t)
	profiles := files(t, map[string]string{"profiles": "[cron]\nskip-topic-configs = true\n"}) + "/profiles"
	for name, value := range map[string]string{"GROUPCTL_PROFILE": "cron", "GROUPCTL_SKIP_TOPIC_CONFIGS": "true"} {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			c := newZooKeeperCluster(t, kafkatest.WithoutKRaft())
			c.environment = map[string]string{profilesVariable: profiles, name: value}
			c.StopFor(time.Hour)
			c.run("group list --lag").wantCode(exit.OK).wantNoStderr()
			c.run("demo").wantStdout("$ groupctl topic leaders")
			if got := c.Blocked(); got != 0 {
				t.Errorf("%s: got %d blocked threads, want 0", name, got)
			}
			c.run("topic leaders --skip-topic-configs=false").wantStderr("ZooKeeper may be down")
		})
	}
}

func TestZooKeeperOnlyTablesOmitTheELRWarning(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		c := newZooKeeperCluster(t, kafkatest.WithoutKRaft())
		c.run("topic leaders -o wide").wantNoStderr()
		c.run("topic leaders -o json").wantStdout("eligible leader").wantStderr("eligible leader")
		newZooKeeperCluster(t, kfake.MaxVersions(kversion.V3_6_0())).run("topic leaders").wantStderr("eligible leader")
	})
}
