package features

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

// secret is the password of all users. It contains characters that config files must escape.
const secret = `p"w\ =;#`

// rights lists the ACLs that all views together need, keyed by the user who lacks them.
var rights = map[string][]right{
	"clusterDescribe": {{kmsg.ACLResourceTypeCluster, "kafka-cluster", kmsg.ACLOperationDescribe}},
	"topic":           {{kmsg.ACLResourceTypeTopic, "orders", kmsg.ACLOperationDescribe}},
	"configs": {
		{kmsg.ACLResourceTypeTopic, "orders", kmsg.ACLOperationDescribeConfigs},
		{kmsg.ACLResourceTypeTopic, "__consumer_offsets", kmsg.ACLOperationDescribeConfigs},
		{kmsg.ACLResourceTypeTopic, "__transaction_state", kmsg.ACLOperationDescribeConfigs},
		{kmsg.ACLResourceTypeTopic, "__share_group_state", kmsg.ACLOperationDescribeConfigs},
	},
	"offsetsTopic": {{kmsg.ACLResourceTypeTopic, "__consumer_offsets", kmsg.ACLOperationDescribe}},
	"offsetsRead":  {{kmsg.ACLResourceTypeTopic, "__consumer_offsets", kmsg.ACLOperationRead}},
	"group": {
		{kmsg.ACLResourceTypeGroup, "workers", kmsg.ACLOperationDescribe},
		{kmsg.ACLResourceTypeGroup, "workers-848", kmsg.ACLOperationDescribe},
		{kmsg.ACLResourceTypeGroup, "sharers", kmsg.ACLOperationDescribe},
		{kmsg.ACLResourceTypeGroup, "streamers", kmsg.ACLOperationDescribe},
		{kmsg.ACLResourceTypeGroup, "stuck", kmsg.ACLOperationDescribe},
	},
	"transaction":   {{kmsg.ACLResourceTypeTransactionalId, "writer", kmsg.ACLOperationDescribe}},
	"txnTopic":      {{kmsg.ACLResourceTypeTopic, "__transaction_state", kmsg.ACLOperationDescribe}},
	"alter":         {{kmsg.ACLResourceTypeCluster, "kafka-cluster", kmsg.ACLOperationAlter}},
	"clusterAction": {{kmsg.ACLResourceTypeCluster, "kafka-cluster", kmsg.ACLOperationClusterAction}},
	"shareTopic":    {{kmsg.ACLResourceTypeTopic, "__share_group_state", kmsg.ACLOperationDescribe}},
}

type right struct {
	kind      kmsg.ACLResourceType
	name      string
	operation kmsg.ACLOperation
}

// noRights is the user without any ACL.
const noRights = "nothing"

// users returns one user per missing right, one with all rights, and one with none.
func users() []string { return append(slices.Sorted(maps.Keys(rights)), "full", noRights) }

// lacking returns the rights that a user lacks. READ and ALTER imply DESCRIBE, so a user without
// DESCRIBE must lack those too.
func lacking(user string) []string {
	switch user {
	case "offsetsTopic":
		return []string{"offsetsTopic", "offsetsRead"}
	case "clusterDescribe":
		return []string{"clusterDescribe", "alter"}
	case noRights:
		return slices.Collect(maps.Keys(rights))
	}
	return []string{user}
}

// TestSecurity uses one cluster with an authorizer, and with TLS and SASL listeners.
func TestSecurity(t *testing.T) {
	t.Parallel()
	authority := kafkatest.NewAuthority(t)
	c := startSecured(t, authority)
	t.Run("all views are complete with all rights", func(t *testing.T) { allViewsAreComplete(t, c) })
	watches := startWatches(t, c)
	t.Run("an election requires ALTER", func(t *testing.T) { electionsRequireAlter(t, c) })
	watches.awaitChanges(t, c)
	t.Run("each missing right is named, and the rest is reported", func(t *testing.T) { rightsAreNamed(t, c) })
	t.Run("groupctl logs in with TLS, PLAIN and SCRAM", func(t *testing.T) { groupctlLogsIn(t, c, authority) })
	t.Run("members report why they cannot join", func(t *testing.T) { membersReportJoinErrors(t, c) })
	t.Run("watches report stalls and missing rights", func(t *testing.T) { watches.checkAll(t) })
	t.Run("transact.Run names its missing ACLs", func(t *testing.T) { transactNamesItsACLs(t, c) })
}

// startSecured starts the cluster, and creates the users and everything that the views show.
func startSecured(t *testing.T, authority *kafkatest.Authority) *cluster.Cluster {
	t.Helper()
	certificate, key := authority.Issue(t, "broker", "127.0.0.1", "localhost")
	quoted := strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(secret)
	logins := `org.apache.kafka.common.security.plain.PlainLoginModule required username="broker" password="-"`
	for _, user := range users() {
		logins += fmt.Sprintf(` user_%s="%s"`, user, quoted)
	}
	options := []cluster.Option{
		cluster.WithPatience(),
		cluster.WithListeners(cluster.Listener{Name: "LOGIN", Protocol: "SASL_PLAINTEXT"}, cluster.Listener{Name: "BOTH", Protocol: "SASL_SSL"}, cluster.Listener{Name: "TLS", Protocol: "SSL"}),
		cluster.WithProperty("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
		cluster.WithProperty("super.users", "User:ANONYMOUS"),
		cluster.WithProperty("auto.leader.rebalance.enable", "false"), // only the test holds elections
		cluster.WithProperty("sasl.enabled.mechanisms", "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512"),
		cluster.WithProperty("ssl.keystore.type", "PEM"),
		cluster.WithProperty("ssl.keystore.certificate.chain", string(certificate)),
		cluster.WithProperty("ssl.keystore.key", string(key)),
		cluster.WithProperty("ssl.truststore.type", "PEM"),
		cluster.WithProperty("ssl.truststore.certificates", string(authority.PEM)),
		cluster.WithProperty("listener.name.tls.ssl.client.auth", "required"),
	}
	for _, listener := range []string{"login", "both"} {
		prefix := "listener.name." + listener + "."
		options = append(options, cluster.WithProperty(prefix+"plain.sasl.jaas.config", logins+";"))
		for _, mechanism := range []string{"scram-sha-256", "scram-sha-512"} {
			options = append(options, cluster.WithProperty(prefix+mechanism+".sasl.jaas.config", "org.apache.kafka.common.security.scram.ScramLoginModule required;"))
		}
	}
	c := cluster.Start(t, options...)
	ctx, cancel := context.WithTimeout(t.Context(), harness.Patience)
	defer cancel()
	client := harness.NewClient(t, c)
	admin := kadm.NewClient(client)
	if _, err := admin.CreateTopic(ctx, 2, 3, nil, "orders"); err != nil {
		t.Fatal(err)
	}
	harness.WaitForTopic(t, c, "orders")
	demoteLeaders(t, ctx, admin, "orders")
	super := viewer{inspect.New(client, inspect.CreateInternalTopics()), client}
	harness.Eventually(t, "transactions and shares have coordinators", func() (bool, string) {
		transactions, err := super.TransactionCoordinators(ctx, "writer")
		shares, err2 := super.ShareCoordinators(ctx, inspect.ShareKey("jobs", [16]byte{1}, 0))
		return err == nil && err2 == nil && transactions.Err() == nil && shares.Err() == nil, fmt.Sprint(err, err2, transactions.Err(), shares.Err())
	})
	harness.StartReader(t, c, "workers", "orders")
	harness.StartReader(t, c, "workers-848", "orders", kgo.ServerSideBalancer())
	startSharer(t, c, "sharers", "orders")
	streamer := startStreamsMember(t, c, "streamers", "orders")
	harness.Eventually(t, "the streams group has committed", func() (bool, string) {
		err := streamer.commit(ctx, "orders", map[int32]int64{0: 0, 1: 0})
		return err == nil, fmt.Sprint(err)
	})
	if err := admin.CommitAllOffsets(ctx, "stuck", kadm.OffsetsFromRecords(kgo.Record{Topic: "orders", Offset: -1}, kgo.Record{Topic: "orders", Partition: 1, Offset: -1})); err != nil {
		t.Fatal(err)
	}
	startStuck(t, c)
	for _, view := range []string{"classic group", "consumer group", "share group", "streams group"} {
		harness.Eventually(t, "the "+view+" is complete", func() (bool, string) {
			// A share group starts at the log end, and has no offset until it receives a record.
			harness.ProduceValues(t, c, "orders", "value", 2)
			reported, err := views[view](ctx, super)
			return err == nil && reported.summary == complete[view], fmt.Sprint(err, reported)
		})
	}
	for _, mechanism := range []kadm.ScramMechanism{kadm.ScramSha256, kadm.ScramSha512} { // one per request
		altered, err := admin.AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{{User: "full", Mechanism: mechanism, Iterations: 4096, Password: secret}})
		if err != nil || altered.Error() != nil {
			t.Fatal(err, altered.Error())
		}
	}
	grant(t, ctx, client)
	return c
}

// grant gives each user all rights except those that it is named after.
func grant(t *testing.T, ctx context.Context, client *kgo.Client) {
	t.Helper()
	req := kmsg.NewPtrCreateACLsRequest()
	for _, user := range append(users(), "CN=full") {
		for name, all := range rights {
			if slices.Contains(lacking(user), name) {
				continue
			}
			for _, r := range all {
				creation := kmsg.NewCreateACLsRequestCreation()
				creation.ResourceType, creation.ResourceName, creation.Operation = r.kind, r.name, r.operation
				creation.ResourcePatternType = kmsg.ACLResourcePatternTypeLiteral
				creation.Principal, creation.Host, creation.PermissionType = "User:"+user, "*", kmsg.ACLPermissionTypeAllow
				req.Creations = append(req.Creations, creation)
			}
		}
	}
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		t.Fatal(err)
	}
	for _, result := range resp.Results {
		if err := kerr.ErrorForCode(result.ErrorCode); err != nil {
			t.Fatal(err)
		}
	}
}

// demoteLeaders reorders the replicas of each partition, so that its leader is not the preferred
// replica.
func demoteLeaders(t *testing.T, ctx context.Context, admin *kadm.Client, topic string) {
	t.Helper()
	topics, err := admin.ListTopics(ctx, topic)
	if err != nil {
		t.Fatal(err)
	}
	var moves kadm.AlterPartitionAssignmentsReq
	for _, p := range topics[topic].Partitions {
		others := slices.DeleteFunc(slices.Clone(p.Replicas), func(r int32) bool { return r == p.Leader })
		moves.Assign(topic, p.Partition, append(others, p.Leader))
	}
	if _, err := admin.AlterPartitionAssignments(ctx, moves); err != nil {
		t.Fatal(err)
	}
}

// startStuck starts a member of the group "stuck", which owns partitions and never commits.
func startStuck(t *testing.T, c *cluster.Cluster) {
	t.Helper()
	harness.StartReader(t, c, "stuck", "orders", kgo.DisableAutoCommit())
}
