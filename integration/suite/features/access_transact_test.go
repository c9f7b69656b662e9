package features

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/internal/xtime"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/transact"
)

// transactNamesItsACLs grants the documented ACLs one at a time to a user that has a consumer's.
func transactNamesItsACLs(t *testing.T, c *cluster.Cluster) {
	from, to := harness.NewTopic(t, c, 1), harness.NewTopic(t, c, 1)
	harness.Produce(t, c, from, 1)
	allow := func(acls *kadm.ACLBuilder, pattern kadm.ACLPattern, operation kadm.ACLOperation) {
		results, err := kadm.NewClient(harness.NewClient(t, c)).CreateACLs(t.Context(), acls.ResourcePatternType(pattern).Operations(operation).Allow("User:"+noRights).AllowHosts())
		if err != nil || len(results) == 0 || results[0].Err != nil {
			t.Fatal(err, results)
		}
	}
	run := func(ctx context.Context) error {
		m, err := member.New(member.Config{Group: "copy", Topics: []string{from}, Client: []kgo.Opt{
			kgo.SeedBrokers(c.ListenerSeeds("LOGIN")...), kgo.SASL(plain.Auth{User: noRights, Pass: secret}.AsMechanism()), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		}})
		if err != nil {
			return err
		}
		return transact.Run(ctx, m, func(context.Context, *kgo.Record) ([]*kgo.Record, error) { return []*kgo.Record{{Topic: to}}, nil })
	}
	// A new ACL reaches the brokers with a delay, so an earlier error may repeat.
	await := func(want string) {
		harness.Eventually(t, "transact.Run names the ACL "+want, func() (bool, string) {
			ctx, cancel := context.WithTimeout(t.Context(), harness.Patience/3)
			defer cancel()
			err := run(ctx)
			return err != nil && strings.Contains(err.Error(), want), fmt.Sprint(err)
		})
	}
	allow(kadm.NewACLs().Topics(to), kadm.ACLPatternLiteral, kadm.OpWrite)
	allow(kadm.NewACLs().Topics(from).Groups("copy"), kadm.ACLPatternLiteral, kadm.OpRead)
	await(`WRITE on the transactional IDs with the prefix "copy.transact/"`)
	allow(kadm.NewACLs().TransactionalIDs("copy.transact/"), kadm.ACLPatternPrefixed, kadm.OpWrite)
	await(`READ on the group "copy.transact"`)
	allow(kadm.NewACLs().Groups("copy.transact"), kadm.ACLPatternLiteral, kadm.OpRead)

	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	running.Go(func() {
		for run(ctx) != nil && ctx.Err() == nil {
			xtime.Sleep(ctx, time.Second)
		}
	})
	harness.Eventually(t, "a transaction is committed", func() (bool, string) {
		sum := harness.CommittedSum(t, c, "copy.transact")
		return sum == 1, fmt.Sprint("offset ", sum)
	})
}
