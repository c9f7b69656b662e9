package kgox_test

import (
	"context"
	"crypto/tls"
	"errors"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"net"
	"path/filepath"
	"reflect"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/groupkit/groupkit/internal/kgox"
)

// An option is a kgo option with a value other than its default.
type option struct {
	opt    kgo.Opt
	needs  []kgo.Opt
	readAs string // the type of its value as written in the source; "" if only its name is read
	check  func(value any) bool
}

func is[T any](opt kgo.Opt, readAs string, want T, needs ...kgo.Opt) option {
	return satisfies(opt, readAs, func(got T) bool { return reflect.DeepEqual(got, want) }, needs...)
}

func satisfies[T any](opt kgo.Opt, readAs string, ok func(T) bool, needs ...kgo.Opt) option {
	return option{opt, needs, readAs, func(value any) bool {
		got, typed := value.(T)
		return typed && ok(got)
	}}
}

type (
	offsets   = map[string]map[int32]kgo.Offset
	offsetsFn = func(context.Context, offsets) (offsets, error)
	marker    struct {
		kgo.Compressor
		kgo.Decompressor
	}
)

func (marker) OnClientClosed(*kgo.Client) {}

// options returns the options that this repository reads, by name.
func options() map[string]option {
	const d = 17 * time.Second
	errMarker := errors.New("marker")
	offline := kgo.Dialer(func(context.Context, string, string) (net.Conn, error) { return nil, errMarker })
	group, versions := kgo.ConsumerGroup("g"), kversion.V2_8_0()
	ctx, at := context.WithValue(context.Background(), marker{}, 1), kgo.NewOffset().At(7)
	return map[string]option{
		"AdjustFetchOffsetsFn": satisfies(kgo.AdjustFetchOffsetsFn(func(context.Context, offsets) (offsets, error) { return nil, errMarker }), "AdjustFunc",
			func(f offsetsFn) bool { _, err := f(ctx, nil); return err == errMarker }),
		"AllowAutoTopicCreation":    is(kgo.AllowAutoTopicCreation(), "bool", true),
		"AlwaysRetryEOF":            is(kgo.AlwaysRetryEOF(), "bool", true),
		"BrokerMaxReadBytes":        is(kgo.BrokerMaxReadBytes(70<<20), "int32", int32(70<<20)),
		"BrokerMaxWriteBytes":       is(kgo.BrokerMaxWriteBytes(7<<20), "int32", int32(7<<20)),
		"ClientID":                  is(kgo.ClientID("c"), "string", "c"),
		"ConsumeExcludeTopics":      is(kgo.ConsumeExcludeTopics("t"), "[]string", []string{"t"}, kgo.ConsumeRegex()),
		"ConsumeRegex":              is(kgo.ConsumeRegex(), "bool", true),
		"ConsumeResetOffset":        is(kgo.ConsumeResetOffset(at), "kgo.Offset", at),
		"ConsumeStartOffset":        is(kgo.ConsumeStartOffset(at), "kgo.Offset", at),
		"ConsumeTopics":             is(kgo.ConsumeTopics("t"), "[]string", []string{"t"}, offline),
		"ConsumerGroup":             is(group, "string", "g"),
		"DefaultProduceTopic":       is(kgo.DefaultProduceTopic("t"), "string", "t"),
		"DefaultProduceTopicAlways": is(kgo.DefaultProduceTopicAlways(), "bool", true, kgo.DefaultProduceTopic("t")),
		"DialTLS":                   is(kgo.DialTLS(), "bool", true),
		"DialTLSConfig":             satisfies(kgo.DialTLSConfig(&tls.Config{ServerName: "s"}), "*tls.Config", func(c *tls.Config) bool { return c.ServerName == "s" }),
		"DialTimeout":               is(kgo.DialTimeout(d), "time.Duration", d),
		"Dialer":                    satisfies(offline, "DialFunc", func(f kgox.DialFunc) bool { _, err := f(ctx, "", ""); return err == errMarker }),
		"FetchIsolationLevel":       is(kgo.FetchIsolationLevel(kgo.ReadCommitted()), "int8", int8(1)),
		"FetchMaxBytes":             is(kgo.FetchMaxBytes(7<<20), "int32", int32(7<<20)),
		"FetchMaxPartitionBytes":    is(kgo.FetchMaxPartitionBytes(7<<20), "int32", int32(7<<20)),
		"ProducerLinger":            is(kgo.ProducerLinger(d), "time.Duration", d),
		"FetchMaxWait":              is(kgo.FetchMaxWait(d), "time.Duration", d),
		"MaxBufferedBytes":          is(kgo.MaxBufferedBytes(7<<20), "int64", int64(7<<20)),
		"FetchMinBytes":             is(kgo.FetchMinBytes(7<<10), "int32", int32(7<<10)),
		"MaxConcurrentFetches":      is(kgo.MaxConcurrentFetches(3), "int", 3),
		"GroupProtocol":             is(kgo.GroupProtocol("p"), "string", "p"),
		"HeartbeatInterval":         is(kgo.HeartbeatInterval(d), "time.Duration", d),
		"InstanceID":                is(kgo.InstanceID("i"), "string", "i"),
		"KeepControlRecords":        is(kgo.KeepControlRecords(), "bool", true),
		"ManualFlushing":            is(kgo.ManualFlushing(), "bool", true),
		"MaxVersions":               is(kgo.MaxVersions(versions), "*kversion.Versions", versions),
		"MetadataMaxAge":            is(kgo.MetadataMaxAge(time.Hour), "time.Duration", time.Hour),
		"MetadataMinAge":            is(kgo.MetadataMinAge(d), "time.Duration", d),
		"ProducerBatchCompression":  is(kgo.ProducerBatchCompression(kgo.ZstdCompression()), "[]kgo.CompressionCodec", []kgo.CompressionCodec{kgo.ZstdCompression()}),
		"MaxDecompressBatchBytes":   is(kgo.MaxDecompressBatchBytes(2<<20), "int", 2<<20),
		"Rack":                      is(kgo.Rack("r"), "string", "r"),
		"RebalanceTimeout":          is(kgo.RebalanceTimeout(d), "time.Duration", d),
		"SeedBrokers":               is(kgo.SeedBrokers("127.0.0.1:1"), "[]string", []string{"127.0.0.1:1"}),
		"ServerSideBalancer":        is(kgo.ServerSideBalancer(), "bool", true, group),
		"OnOffsetsFetched": satisfies(kgo.OnOffsetsFetched(func(context.Context, *kgo.Client, *kmsg.OffsetFetchResponse) error { return errMarker }), "FetchedFunc",
			func(f func(context.Context, *kgo.Client, *kmsg.OffsetFetchResponse) error) bool {
				return f(ctx, nil, nil) == errMarker
			}),
		"RequestRetries":         is(kgo.RequestRetries(7), "int64", int64(7)),
		"RecordRetries":          is(kgo.RecordRetries(7), "int64", int64(7)),
		"RequestTimeoutOverhead": is(kgo.RequestTimeoutOverhead(d), "time.Duration", d),
		"RetryBackoffFn":         satisfies(kgo.RetryBackoffFn(func(int) time.Duration { return d }), "func(int) time.Duration", func(f func(int) time.Duration) bool { return f(1) == d }),
		"RetryTimeoutFn":         satisfies(kgo.RetryTimeoutFn(func(int16) time.Duration { return d }), "func(int16) time.Duration", func(f func(int16) time.Duration) bool { return f(1) == d }),
		"SessionTimeout":         is(kgo.SessionTimeout(d), "time.Duration", d),
		"ShareGroup":             is(kgo.ShareGroup("s"), "string", "s"),
		"TransactionTimeout":     is(kgo.TransactionTimeout(d), "time.Duration", d),
		"RecordDeliveryTimeout":  is(kgo.RecordDeliveryTimeout(d), "time.Duration", d),
		"TransactionalID":        is(kgo.TransactionalID("t"), "string", "t"),
		"WithCompressor":         is[kgo.Compressor](kgo.WithCompressor(marker{}), "kgo.Compressor", marker{}),
		"WithContext":            is(kgo.WithContext(ctx), "context.Context", ctx),
		"WithDecompressor":       is[kgo.Decompressor](kgo.WithDecompressor(marker{}), "kgo.Decompressor", marker{}),
		"WithHooks":              is(kgo.WithHooks(marker{}), "[]kgo.Hook", []kgo.Hook{marker{}}),
		"Balancers": satisfies(kgo.Balancers(kgo.RangeBalancer()), "[]kgo.GroupBalancer",
			func(b []kgo.GroupBalancer) bool { return len(b) == 1 && b[0].ProtocolName() == "range" }),
		"ProducerBatchMaxBytesFn": satisfies(kgo.ProducerBatchMaxBytes(7000), "func(string) int32",
			func(f func(string) int32) bool { return f("t") == 7000 }),
		"SASL": satisfies(kgo.SASL(plain.Auth{}.AsMechanism()), "[]sasl.Mechanism",
			func(m []sasl.Mechanism) bool { return len(m) == 1 && m[0].Name() == "PLAIN" }),

		"AllowIdempotentProduceCancellation": {opt: kgo.AllowIdempotentProduceCancellation()},
		"AutoCommitCallback":                 {opt: kgo.AutoCommitCallback(nil)},
		"AutoCommitInterval":                 {opt: kgo.AutoCommitInterval(d)},
		"AutoCommitMarks":                    {opt: kgo.AutoCommitMarks()},
		"BalanceRacks":                       is(kgo.BalanceRacks(), "bool", true),
		"BlockRebalanceOnPoll":               {opt: kgo.BlockRebalanceOnPoll()},
		"ConsumePartitions":                  {opt: kgo.ConsumePartitions(nil)},
		"DisableAutoCommit":                  {opt: kgo.DisableAutoCommit()},
		"DisableIdempotentWrite":             {opt: kgo.DisableIdempotentWrite()},
		"GreedyAutoCommit":                   {opt: kgo.GreedyAutoCommit()},
		"OnPartitionsAssigned":               {opt: kgo.OnPartitionsAssigned(nil)},
		"OnPartitionsCallbackBlocked":        {opt: kgo.OnPartitionsCallbackBlocked(nil)},
		"OnPartitionsLost":                   {opt: kgo.OnPartitionsLost(nil)},
		"OnPartitionsRevoked":                {opt: kgo.OnPartitionsRevoked(nil)},
		"ProduceRequestTimeout":              {opt: kgo.ProduceRequestTimeout(d)},
		"ProducerOnDataLossDetected":         {opt: kgo.ProducerOnDataLossDetected(nil)},
		"RackAwarePartitioning":              {opt: kgo.RackAwarePartitioning()},
		"RecordPartitioner":                  {opt: kgo.RecordPartitioner(nil)},
	}
}

// kgo.Client.OptValue returns any, so a wrong type reads as the zero value without an error.
func TestKgoReturnsEachOptionAsItWasSet(t *testing.T) {
	for name, o := range options() {
		if got := kgox.OptionName(o.opt); got != name && (name != "DialTLS" || got != "DialTLSConfig") { // a shorthand
			t.Errorf("OptionName(kgo.%s) = %q, want %q", name, got, name)
		}
		if o.check == nil {
			continue
		}
		client, err := kgo.NewClient(append(o.needs, o.opt, kgo.DisableClientMetrics())...) // never connects: it has no topics, or is offline
		if err != nil {
			t.Fatalf("kgo.%s: %v", name, err)
		}
		if got := client.OptValue(name); !o.check(got) {
			t.Errorf("OptValue(kgo.%s) = %v of type %T, want the value that was set, of type %s", name, got, got, o.readAs)
		}
		client.Close()
	}
}

// The table in options must cover every option that the sources read, with the type that they assert.
func TestSourcesReadOptionsWithTheTypesThatKgoReturns(t *testing.T) {
	client, err := kgo.NewClient(kgo.DisableClientMetrics())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	table := options()
	files := token.NewFileSet()
	reads := 0
	lookups := 0
	err = filepath.WalkDir("../..", func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() && strings.HasPrefix(entry.Name(), ".") && entry.Name() != ".." {
			return filepath.SkipDir
		}
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		file, err := parser.ParseFile(files, path, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		var literals []string
		usesNames := false
		ast.Inspect(file, func(n ast.Node) bool {
			if name, readAs := optionRead(n); name != "" {
				reads++
				if table[name].readAs != readAs {
					t.Errorf("%s reads kgo.%s as %s, want %q; if the option is new, add it to options", files.Position(n.Pos()), name, readAs, table[name].readAs)
				}
			}
			if name, ok := optionLookup(n, file.Name.Name); ok {
				lookups++
				if table[name].opt == nil {
					t.Errorf("%s looks for kgo.%s, want an option from the table; if it is new, add it to options", files.Position(n.Pos()), name)
				}
			}
			switch n := n.(type) {
			case *ast.Ident:
				usesNames = usesNames || n.Name == "OptionName"
			case *ast.BasicLit:
				if text, err := strconv.Unquote(n.Value); err == nil {
					literals = append(literals, text)
				}
			}
			return true
		})
		for _, name := range literals {
			if _, listed := table[name]; usesNames && !listed && client.OptValues(name) != nil {
				t.Errorf("%s looks for kgo.%s by name; add it to options", path, name)
			}
		}
		return nil
	})
	if err != nil || reads < 30 || lookups < 5 {
		t.Errorf("found %d reads and %d lookups of options with error %v, want at least 30 and 5", reads, lookups, err)
	}
}

// optionRead recognizes Value[T](…, kgo.Name), ValueOf[T](…, kgo.Name) and client.OptValue(kgo.Name).(T).
func optionRead(n ast.Node) (name, readAs string) {
	var call *ast.CallExpr
	var as ast.Expr
	switch n := n.(type) {
	case *ast.TypeAssertExpr:
		if c, ok := n.X.(*ast.CallExpr); ok && strings.HasSuffix(types.ExprString(c.Fun), ".OptValue") {
			call, as = c, n.Type
		}
	case *ast.CallExpr:
		if generic, ok := n.Fun.(*ast.IndexExpr); ok {
			call, as = n, generic.Index
		}
	}
	if as == nil || len(call.Args) == 0 {
		return "", ""
	}
	if last, ok := call.Args[len(call.Args)-1].(*ast.SelectorExpr); ok && types.ExprString(last.X) == "kgo" {
		return last.Sel.Name, types.ExprString(as)
	}
	return "", ""
}

// optionLookup recognizes kgox.Find(opts, "Name") and member's cfg.hasOption("Name") in a file of pkg.
func optionLookup(n ast.Node, pkg string) (name string, ok bool) {
	call, ok := n.(*ast.CallExpr)
	if !ok || len(call.Args) == 0 {
		return "", false
	}
	if f := types.ExprString(call.Fun); f != "kgox.Find" && pkg+"."+f != "kgox.Find" && !strings.HasSuffix(f, ".hasOption") {
		return "", false
	}
	name, err := strconv.Unquote(types.ExprString(call.Args[len(call.Args)-1]))
	return name, err == nil
}
