package main

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

func TestRemovalUsage(t *testing.T) {
	for args, wantText := range map[string]string{
		"-b x group delete":                                           "needs one group",
		"-b x group delete a b":                                       "needs one group",
		"-b x group delete-offsets a":                                 "--topic",
		"-b x group delete-offsets a --topic t:x":                     "invalid partition",
		"-b x group remove-member a":                                  "--instance or --member",
		"-b x group remove-member a --instance=":                      "--instance or --member",
		"-b x --read-only group delete a --execute":                   "forbids that",
		"-b x --read-only group remove-member a --member b --execute": "forbids that",
	} {
		runArgs(t, strings.Fields(args)...).wantCode(exit.Usage).wantStderr(wantText)
	}
}

func TestRemovalPreviewAndExecute(t *testing.T) {
	t.Chdir(t.TempDir()) // for the undo files
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newCluster(t)
		offsets := kadm.Offsets{}
		offsets.AddOffset("orders", 0, 0, -1)
		offsets.AddOffset("orders", 1, 0, -1)
		if err := kadm.NewClient(fake.NewClient(t)).CommitAllOffsets(t.Context(), "old", offsets); err != nil {
			t.Fatal(err)
		}
		for _, test := range []struct {
			args           string
			code           int
			stdout, stderr string
		}{
			{"group delete workers", exit.Partial, "workers", "stop them and try again"},
			{"group delete workers --execute", exit.Failure, "", "--instance one"},
			{"group delete-offsets old --topic nothing", exit.NotFound, "", "no committed offset in nothing"},
			{"group delete-offsets old --topic orders:1", exit.OK, "orders  1          0", "nothing was changed; add --execute to delete"},
			{"group delete-offsets old --topic orders:1 --execute", exit.OK, "orders  1          0          yes", `deleted 1 of 1 committed offsets of the group "old", requested by `},
			{"group delete old", exit.OK, "orders  0          0", "nothing was changed"},
			{"group delete old --execute", exit.OK, "orders  0          0          yes", `deleted the group "old" with 1 committed offset,`},
			{"group delete old --execute", exit.NotFound, "", `"old" does not exist`},
			{"group remove-member workers --instance two --execute", exit.NotFound, "", `no instance "two"`},
			{"group remove-member workers --instance one", exit.OK, "one", "nothing was changed"},
			{"group remove-member workers --instance one --execute", exit.OK, "yes", `removed 1 of 1 members of the group "workers"`},
		} {
			time.Sleep(time.Second) // an undo file is named after the time
			result := fake.run(t, strings.Fields(test.args)...)
			result.wantCode(test.code).wantStdout(test.stdout).wantStderr(test.stderr)
		}
	})
}

func TestAuditLineNamesTheCluster(t *testing.T) {
	t.Chdir(t.TempDir())
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newCluster(t)
		produceAndCommit(t, fake, "old", 0, 5, 2)
		metadata, err := kadm.NewClient(fake.NewClient(t)).BrokerMetadata(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		fake.run(t, "group", "delete", "old", "--execute").wantStderr(", on the cluster " + metadata.Cluster + " at " + fake.address() + "\n")
	})
}
