package retry

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/groupkit/groupkit/internal/kgox"
)

func oneDelay() *Config {
	return &Config{Group: "g", Topics: []string{"t"}, Delays: []time.Duration{10 * time.Second}}
}

func TestRetryTopicsAreAsDurableAsTheirSource(t *testing.T) {
	type configs = map[string]string
	retention := func(d time.Duration) string { return fmt.Sprint((d + 10*time.Second).Milliseconds()) }
	source := configs{"min.insync.replicas": "2", "max.message.bytes": "5000000", "cleanup.policy": "compact", "retention.ms": fmt.Sprint((30 * day).Milliseconds())}
	for name, c := range map[string]struct {
		source, want configs // "" for no override
		key          kmsg.Key
		fault        *kerr.Error
		warns        bool
	}{
		"overrides":         {source: source, want: configs{"min.insync.replicas": "2", "max.message.bytes": "5004096", "cleanup.policy": "delete", "retention.ms": retention(30 * day)}},
		"short retention":   {source: configs{"retention.ms": "0"}, want: configs{"retention.ms": retention(7 * day), "min.insync.replicas": ""}},
		"size limit":        {source: configs{"retention.bytes": "2000"}, want: configs{"retention.bytes": "-1"}},
		"unlimited":         {source: configs{"retention.ms": "-1"}, want: configs{"retention.ms": "-1"}},
		"largest values":    {source: configs{"retention.ms": fmt.Sprint(int64(math.MaxInt64)), "max.message.bytes": "2147483647"}, want: configs{"retention.ms": "-1", "max.message.bytes": "2147483647"}},
		"capped size":       {source: source, want: configs{"min.insync.replicas": "2", "max.message.bytes": "5000000"}, key: kmsg.CreateTopics, fault: kerr.PolicyViolation},
		"capped default":    {want: configs{"max.message.bytes": ""}, key: kmsg.CreateTopics, fault: kerr.InvalidConfig},
		"unreadable, first": {source: source, want: configs{"min.insync.replicas": "2"}, key: kmsg.DescribeConfigs, fault: kerr.RequestTimedOut},
		"not authorized": {source: source, want: configs{"min.insync.replicas": "", "max.message.bytes": "", "retention.ms": retention(7 * day)},
			key: kmsg.DescribeConfigs, fault: kerr.TopicAuthorizationFailed, warns: true},
	} {
		runOnCluster(t, name, func(t *testing.T, f *fixture) {
			f.create(c.source, 4, "t")
			if c.fault != nil {
				resource := map[kmsg.Key]string{kmsg.DescribeConfigs: "t"}[c.key]
				f.kafka.Fault(kfake.Fault{Keys: []kmsg.Key{c.key}, Resource: resource, Err: c.fault, Count: 1})
			}
			f.start(oneDelay())
			created := f.kafka.TopicInfo(first)
			if n := len(f.kafka.PartitionInfos(first)); n != 4 || created.NumReplicas != 3 {
				t.Fatalf("got the topic %+v with %d partitions, want 4 with 3 replicas", created, n)
			}
			got := make(configs)
			for name := range c.want {
				got[name] = ""
				if created.Configs[name] != nil {
					got[name] = *created.Configs[name]
				}
			}
			if !maps.Equal(got, c.want) {
				t.Errorf("got the configs %v, want %v", got, c.want)
			}
			f.wantWarning("DESCRIBE_CONFIGS", c.warns)
			f.wantReports()
		}, kfake.NumBrokers(3))
	}
}

func TestARetryTopicThatCannotBeCreatedIsReportedOnceForEachReason(t *testing.T) {
	onCluster(t, func(t *testing.T, f *fixture) {
		f.create(nil, 1, "t")
		fault := f.fail(kmsg.CreateTopics, kerr.TopicAuthorizationFailed, -1)
		f.start(oneDelay())
		time.Sleep(10 * time.Minute)
		const report = first + `: retry topic "` + first + `" does not exist and cannot be created; create it`
		f.wantReports(report)
		if err := f.Problem(first); !errors.Is(err, kerr.TopicAuthorizationFailed) {
			t.Errorf("got the problem %v, want TOPIC_AUTHORIZATION_FAILED", err)
		}

		f.kafka.ControlKey(int16(kmsg.CreateTopics), func(req kmsg.Request) (kmsg.Response, error, bool) {
			resp := req.ResponseKind().(*kmsg.CreateTopicsResponse)
			resp.Topics = []kmsg.CreateTopicsResponseTopic{{Topic: first, ErrorCode: kerr.InvalidReplicationFactor.Code, ErrorMessage: new("only 2 brokers")}}
			return resp, nil, true
		})
		fault.Remove()
		time.Sleep(7 * time.Minute) // the denied request is repeated 15 minutes after the first
		f.wantReports(report, "(only 2 brokers)")
		if err := f.Problem(first); err != nil {
			t.Errorf("got the problem %v once the topic can be created, want none", err)
		}
	})
}

func TestARetryTopicThatIsNotReadyYetIsNoProblem(t *testing.T) {
	for name, fault := range map[string]kfake.Fault{
		"another member creates it": {Keys: []kmsg.Key{kmsg.CreateTopics}, Err: kerr.TopicAlreadyExists},
		"it has no leader":          {Keys: []kmsg.Key{kmsg.Metadata}, Topic: first, Err: kerr.LeaderNotAvailable, Count: 3},
	} {
		runOnCluster(t, name, func(t *testing.T, f *fixture) {
			f.create(nil, 1, "t")
			f.kafka.Fault(fault)
			f.start(oneDelay())
			f.wantReports()
			if f.kafka.TopicInfo(first) == nil {
				t.Error("got no retry topic after 2s, want one")
			}
		})
	}
}

func TestRetriesWorkAsSoonAsTheSourceTopicExists(t *testing.T) {
	onCluster(t, func(t *testing.T, f *fixture) {
		f.start(oneDelay())
		f.wantReports(`will be created once topic "t" can be described`)
		if err := f.Problem(first); err != nil {
			t.Errorf("got the problem %v, want none, so that the caller writes", err)
		}
		f.create(nil, 1, "t")
		f.mustWrite(first, failed("x"))
		f.wantValues(first, "x")
	})
}

func TestMissingPermissionsAreReportedBeforeARecordFails(t *testing.T) {
	const read, write = kmsg.ACLOperationRead, kmsg.ACLOperationWrite
	const retry, dead = "grant the principal DESCRIBE, READ and WRITE", "grant the principal WRITE"
	for name, c := range map[string]struct {
		cfg     *Config
		allowed []kmsg.ACLOperation
		want    []string
	}{
		"retry topic":                  {oneDelay(), []kmsg.ACLOperation{read, write}, nil},
		"retry topic, read only":       {oneDelay(), []kmsg.ACLOperation{read}, []string{retry}},
		"retry topic, write only":      {oneDelay(), []kmsg.ACLOperation{write}, []string{retry}},
		"dead-letter topic":            {&Config{DeadLetterTopic: "dead"}, []kmsg.ACLOperation{write}, nil},
		"dead-letter topic, read only": {&Config{DeadLetterTopic: "dead"}, []kmsg.ACLOperation{read}, []string{dead}},
	} {
		var acls []kfake.ACL
		for _, operation := range c.allowed {
			acls = append(acls, kfake.ACL{Resource: kmsg.ACLResourceTypeTopic, Name: "*", Pattern: kmsg.ACLResourcePatternTypeLiteral, Operation: operation, Allow: true})
		}
		runOnCluster(t, name, func(t *testing.T, f *fixture) {
			f.create(nil, 1, "t", first, "dead")
			f.start(c.cfg, kgo.SASL(plain.Auth{User: "user", Pass: "secret"}.AsMechanism()))
			f.wantReports(c.want...)
		}, kfake.EnableSASL(), kfake.EnableACLs(), kfake.User("PLAIN", "user", "secret", acls...))
	}
	if err := checkAuthorized(new(kmsg.NewMetadataResponseTopic()), 1<<write); err != nil {
		t.Errorf("got %v from a broker that reports no operations, want nil", err)
	}
}

func TestAMissingDeadLetterTopicIsReportedOnce(t *testing.T) {
	runOnCluster(t, "after an outage", func(t *testing.T, f *fixture) {
		f.kafka.Refuse()
		f.start(&Config{DeadLetterTopic: "dead"})
		time.Sleep(time.Minute)
		f.wantReports()
		f.kafka.Recover()
		time.Sleep(10 * time.Minute)
		f.wantReports(`dead: cannot write dead-letter records to topic "dead"; create it: UNKNOWN_TOPIC_OR_PARTITION`)
	})
	runOnCluster(t, "unless the write creates it", func(t *testing.T, f *fixture) {
		f.start(&Config{DeadLetterTopic: "dead"}, kgo.AllowAutoTopicCreation())
		f.wantReports()
	})
}

func TestTheRetryTopicsOfRemovedDelaysAreConsumed(t *testing.T) {
	for name, outage := range map[string]time.Duration{"at the start": 0, "after an outage": time.Minute} {
		runOnCluster(t, name, func(t *testing.T, f *fixture) {
			const former = "t-g-retry-5000"
			f.create(nil, 1, "t", first, former, "t-other-retry-5000", "u-g-retry-5000")
			if outage > 0 {
				f.kafka.Refuse()
			}
			cfg := oneDelay()
			cfg.Topics = cfg.Subscription()
			f.start(cfg, kgo.ConsumeTopics(cfg.Topics...))
			time.Sleep(outage)
			f.kafka.Recover()
			time.Sleep(outage / 2)
			wantStrings(t, "consumed topics", slices.Sorted(slices.Values(f.client.GetConsumeTopics())), "t", first, former)
			if got := f.Locate("t", cfg.Lookup(former).recordPartition(0)); got != kgox.TP(former, 0) {
				t.Errorf("located its record in %v, want %s", got, former)
			}
			f.wantReports()
		})
	}
}

func TestANewRetryTopicIsConsumedAtOnce(t *testing.T) {
	onCluster(t, func(t *testing.T, f *fixture) {
		f.create(nil, 1, "t")
		fault := f.fail(kmsg.CreateTopics, kerr.TopicAuthorizationFailed, -1)
		f.start(oneDelay(), kgo.ConsumeTopics("t", first), kgo.MetadataMaxAge(time.Hour))
		time.Sleep(90 * time.Second) // kgo has stopped looking for it
		fault.Remove()
		time.Sleep(100 * time.Second) // until just after the third CreateTopics request
		f.mustWrite(first, failed("x"))
		time.Sleep(10 * time.Second)
		if n := f.client.BufferedFetchRecords(); n != 1 {
			t.Errorf("got %d fetched records, want 1", n)
		}
	})
}

// Spring Kafka's group has committed offset 5 of partition 0, offset 0 of partition 1, and none of partition 2.
func TestRetryPartitionsStartWhereSpringKafkaStopped(t *testing.T) {
	start := kgo.NewOffset().AtStart()
	fromStart := []kgo.Offset{start, start, start}
	for name, c := range map[string]struct {
		suffix, group string
		fault         *kerr.Error
		want          []kgo.Offset // nil for an error
		warns         bool
	}{
		"its group":               {"-retry", "g-retry-10000", nil, []kgo.Offset{kgo.NewOffset().At(5), kgo.NewOffset().At(0), start}, false},
		"another group":           {"-retry", "other-retry-10000", nil, fromStart, false},
		"default names":           {"", "g-g-retry-10000", nil, fromStart, false},
		"not authorized":          {"-retry", "g-retry-10000", kerr.GroupAuthorizationFailed, fromStart, true},
		"coordinator unavailable": {"-retry", "g-retry-10000", kerr.CoordinatorLoadInProgress, nil, false},
	} {
		runOnCluster(t, name, func(t *testing.T, f *fixture) {
			cfg := oneDelay()
			cfg.Suffix = c.suffix
			topic := cfg.all()[0].Name
			f.create(nil, 3, "t", topic)
			f.start(cfg)
			var offsets kadm.Offsets
			offsets.AddOffset(topic, 0, 5, -1)
			offsets.AddOffset(topic, 1, 0, -1)
			if err := kadm.NewClient(f.client).CommitAllOffsets(t.Context(), c.group, offsets); err != nil {
				t.Fatal(err)
			}
			if c.fault != nil {
				f.fail(kmsg.OffsetFetch, c.fault, -1)
			}
			starts, err := f.StartOffsets(t.Context(), []kgox.TopicPartition{kgox.TP(topic, 0), kgox.TP(topic, 1), kgox.TP(topic, 2)})
			var got []kgo.Offset
			for p := range int32(len(starts)) {
				got = append(got, starts[kgox.TP(topic, p)])
			}
			if !slices.Equal(got, c.want) || err == nil != (c.want != nil) {
				t.Errorf("got %v and the error %v, want %v", got, err, c.want)
			}
			f.wantWarning("allow DESCRIBE on its group", c.warns)
		})
	}
}

func TestTopicChecksSpareTheBrokers(t *testing.T) {
	for name, c := range map[string]struct {
		cfg  *Config
		most int
	}{
		"nothing to check":          {&Config{Topics: []string{"t"}}, 0},
		"a topic that stays absent": {oneDelay(), 40},
	} {
		runOnCluster(t, name, func(t *testing.T, f *fixture) {
			f.create(nil, 1, "t")
			f.fail(kmsg.CreateTopics, kerr.TopicAlreadyExists, -1)
			requests := f.kafka.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Metadata}, Observe: true, Count: -1})
			f.start(c.cfg)
			time.Sleep(time.Minute)
			if requests.Hits() > c.most {
				t.Errorf("got %d Metadata requests in a minute, want at most %d", requests.Hits(), c.most)
			}
		})
	}
}

func TestRetryTopicFitsARetentionCap(t *testing.T) {
	for name, c := range map[string]struct{ source, limit, want time.Duration }{
		"a week":              {day, 7 * day, 7 * day},
		"the source's":        {day, day, day},
		"a longer source":     {30 * day, 30 * day, 30 * day},
		"too short to be due": {11 * time.Second, 11 * time.Second, 0},
	} {
		runOnCluster(t, name, func(t *testing.T, f *fixture) {
			f.create(map[string]string{"retention.ms": fmt.Sprint(c.source.Milliseconds())}, 1, "t")
			f.kafka.ControlKey(int16(kmsg.CreateTopics), func(req kmsg.Request) (kmsg.Response, error, bool) {
				f.kafka.KeepControl()
				tooLong := slices.ContainsFunc(req.(*kmsg.CreateTopicsRequest).Topics[0].Configs, func(config kmsg.CreateTopicsRequestTopicConfig) bool {
					retention, _ := time.ParseDuration(*config.Value + "ms")
					return config.Name == "retention.ms" && retention > c.limit
				})
				resp := req.ResponseKind().(*kmsg.CreateTopicsResponse)
				resp.Topics = []kmsg.CreateTopicsResponseTopic{{Topic: first, ErrorCode: kerr.PolicyViolation.Code}}
				return resp, nil, tooLong
			})
			f.start(oneDelay())
			if c.want == 0 {
				f.wantReports("allow its configs")
				return
			}
			created := f.kafka.TopicInfo(first)
			if created == nil || *created.Configs["retention.ms"] != fmt.Sprint(c.want.Milliseconds()) {
				t.Errorf("got the topic %+v, want a retention of %s", created, c.want)
			}
			f.wantWarning("shorter retention", true)
		})
	}
}

func TestDeniedTopicChecksAreRepeatedRarely(t *testing.T) {
	onCluster(t, func(t *testing.T, f *fixture) {
		var audited atomic.Int32
		f.kafka.ControlKey(int16(kmsg.Metadata), func(req kmsg.Request) (kmsg.Response, error, bool) {
			if req.(*kmsg.MetadataRequest).IncludeTopicAuthorizedOperations {
				audited.Add(1)
			}
			return nil, nil, false
		})
		f.create(nil, 1, "t")
		denied := f.fail(kmsg.CreateTopics, kerr.TopicAuthorizationFailed, -1)
		f.start(oneDelay())
		time.Sleep(20 * time.Minute)
		if denied.Hits() != 5 {
			t.Errorf("got %d CreateTopics requests in 20 minutes, want 5", denied.Hits())
		}

		f.create(nil, 1, first)
		time.Sleep(checkInterval)
		if err := f.Problem(first); err != nil {
			t.Errorf("got the problem %v a minute after the topic was created, want none", err)
		}
		audited.Store(0)
		time.Sleep(time.Hour)
		if audited.Load() > 0 {
			t.Errorf("got %d requests for the authorized operations of a usable topic, want none", audited.Load())
		}
	})
}

func TestDeniedConfigsAreRequestedRarely(t *testing.T) {
	onCluster(t, func(t *testing.T, f *fixture) {
		f.create(nil, 1, "t")
		denied := f.fail(kmsg.CreateTopics, kerr.PolicyViolation, -1)
		f.start(oneDelay())
		time.Sleep(time.Second)
		perCheck := denied.Hits()
		time.Sleep(20 * time.Minute)
		if perCheck == 0 || denied.Hits() != 5*perCheck {
			t.Errorf("got %d CreateTopics requests in 20 minutes, want 5 checks of %d", denied.Hits(), perCheck)
		}
	})
}

func TestDeniedTopicChecksStayRareWhileAnotherSourceIsMissing(t *testing.T) {
	onCluster(t, func(t *testing.T, f *fixture) {
		f.create(nil, 1, "t")
		denied := f.fail(kmsg.CreateTopics, kerr.TopicAuthorizationFailed, -1)
		cfg := oneDelay()
		cfg.Topics = append(cfg.Topics, "later")
		f.start(cfg)
		time.Sleep(20 * time.Minute)
		if denied.Hits() != 5 {
			t.Errorf("got %d CreateTopics requests in 20 minutes, want 5", denied.Hits())
		}

		denied.Remove()
		f.create(nil, 1, "later")
		time.Sleep(checkInterval)
		if retry := "later" + first[len("t"):]; f.kafka.TopicInfo(retry) == nil {
			t.Errorf("got no topic %q a minute after its source was created, want it", retry)
		}
	})
}

// Without the source's retention, the member knows no shorter one that is safe.
func TestRetryTopicOverARetentionCapNamesAnUnreadableSource(t *testing.T) {
	onCluster(t, func(t *testing.T, f *fixture) {
		f.create(nil, 1, "t")
		f.fail(kmsg.DescribeConfigs, kerr.TopicAuthorizationFailed, -1)
		f.fail(kmsg.CreateTopics, kerr.PolicyViolation, -1)
		f.start(oneDelay())
		f.wantReports("DESCRIBE_CONFIGS")
	})
}
