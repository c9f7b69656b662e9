package kgox_test

import (
	"context"
	"encoding/json"
	"go/ast"
	"go/parser"
	"go/token"
	"net"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

// A lifeHook logs the life of a client and of its connections.
type lifeHook struct {
	name string
	log  *callLog
}

func (h lifeHook) OnNewClient(*kgo.Client)    { h.log.add(h.name + " new") }
func (h lifeHook) OnClientClosed(*kgo.Client) { h.log.add(h.name + " closed") }

func (h lifeHook) OnBrokerConnect(kgo.BrokerMetadata, time.Duration, net.Conn, error) {
	h.log.add(h.name + " connect")
}

// Relied on by hookTaker.
func TestKgoSkipsHooksThatTheFirstHookRemoves(t *testing.T) {
	contract(t, func(t *testing.T, cluster *kafkatest.Cluster) {
		var log callLog
		nested := []kgo.Hook{lifeHook{"b", &log}}
		opts := kgox.UnwrapForHooks([]kgo.Opt{kgo.WithHooks(lifeHook{"a", &log}, nested), kgo.WithHooks(lifeHook{"c", &log})})
		log.want(t)
		if nested[0] == nil {
			t.Error("got nil in the user's slice of hooks, want it unchanged")
		}
		client, err := kgo.NewClient(cluster.Client(opts...)...)
		if err != nil {
			t.Fatal(err)
		}
		if err := client.Ping(t.Context()); err != nil {
			t.Error(err)
		}
		client.Close()
		log.want(t, "a new", "b new", "c new", "a connect", "b connect", "c connect", "a closed", "b closed", "c closed")
	})
}

// everyHook implements all hook interfaces. The embedded ones are nil, because an unused client never calls them.
type everyHook struct {
	lifeHook
	kgo.HookBrokerDisconnect
	kgo.HookBrokerWrite
	kgo.HookBrokerRead
	kgo.HookBrokerE2E
	kgo.HookBrokerThrottle
	kgo.HookGroupManageError
	kgo.HookProduceBatchWritten
	kgo.HookProduceRecordBuffered
	kgo.HookProduceRecordPartitioned
	kgo.HookProduceRecordUnbuffered
	kgo.HookFetchBatchRead
	kgo.HookFetchRecordBuffered
	kgo.HookFetchRecordUnbuffered
}

func (everyHook) OnPollStart(context.Context) {}

// unwrappedHooks returns the hooks that a client gets in place of hook.
func unwrappedHooks(hook kgo.Hook) []kgo.Hook {
	return kgox.ValueOf[[]kgo.Hook](kgox.UnwrapForHooks([]kgo.Opt{kgo.WithHooks(hook)})[0], kgo.WithHooks)
}

// methodsOf returns the sorted method names of all hooks, with repetitions.
func methodsOf(hooks []kgo.Hook) (names []string) {
	for _, hook := range hooks {
		for method := range reflect.TypeOf(hook).Methods() {
			names = append(names, method.Name)
		}
	}
	slices.Sort(names)
	return names
}

// kgoHookMethods returns the sorted method names of the hook interfaces in kgo's source.
func kgoHookMethods(t *testing.T) (names []string) {
	// Package go/build cannot find modules in a test that was built with -trimpath.
	listed, err := exec.CommandContext(t.Context(), "go", "list", "-json=Dir,GoFiles", "github.com/twmb/franz-go/pkg/kgo").Output()
	if err != nil {
		t.Fatal(err)
	}
	var pkg struct {
		Dir     string
		GoFiles []string
	}
	if err := json.Unmarshal(listed, &pkg); err != nil {
		t.Fatal(err)
	}
	for _, name := range pkg.GoFiles {
		file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(pkg.Dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for node := range ast.Preorder(file) {
			spec, ok := node.(*ast.TypeSpec)
			if !ok || !strings.HasPrefix(spec.Name.Name, "Hook") {
				continue
			}
			if hook, ok := spec.Type.(*ast.InterfaceType); ok {
				for _, method := range hook.Methods.List {
					for _, name := range method.Names {
						names = append(names, name.Name)
					}
				}
			}
		}
	}
	slices.Sort(names)
	return names
}

// Relied on by unwrapping, which drops the interfaces that it does not list. Add a new one there and to everyHook.
func TestKgoHasNoHookInterfaceWithoutAnAdapter(t *testing.T) {
	got := methodsOf(unwrappedHooks(everyHook{lifeHook: lifeHook{log: new(callLog)}}))
	if want := kgoHookMethods(t); !slices.Equal(got, want) {
		t.Errorf("got adapters for %v, want one for each of %v", got, want)
	}
}

func TestUnwrapForHooksAddsNoMethods(t *testing.T) {
	log := new(callLog)
	if got, want := methodsOf(unwrappedHooks(lifeHook{log: log})), []string{"OnBrokerConnect", "OnClientClosed", "OnNewClient"}; !slices.Equal(got, want) {
		t.Errorf("got adapters for %v, want %v", got, want)
	}
	if got := unwrappedHooks(log); len(got) != 1 || got[0] != log {
		t.Errorf("got %v for a hook without connection methods, want the hook itself", got)
	}
}

func TestUnwrapForHooksLeavesAnInvalidHookForKgoToReject(t *testing.T) {
	if err := kgo.ValidateOpts(kgox.UnwrapForHooks([]kgo.Opt{kgo.WithHooks("no hook")})...); err == nil {
		t.Error("got no error, want kgo's error for an invalid hook")
	}
}
