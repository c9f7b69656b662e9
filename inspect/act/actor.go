package act

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/internal/rpc"
	"github.com/groupkit/groupkit/internal/shell"
)

// Actor changes a cluster through a client that the caller owns. It is safe for concurrent use.
type Actor struct {
	client       *kgo.Client
	cluster      *rpc.Cluster
	in           *inspect.Inspector
	groupctl     []string
	beforeDelete func(inspect.Answer[*Removal], SavedOffsets) error
}

// New returns an Actor. It sends no requests.
func New(client *kgo.Client) *Actor {
	return &Actor{client: client, cluster: rpc.New(client), in: inspect.New(client, inspect.SkipMinISR(), inspect.SkipGroups()), groupctl: []string{"groupctl"}}
}

// WithCommands returns a copy of the Actor that changes how errors and warnings suggest groupctl
// commands. Each suggested command starts with the given words instead of "groupctl". For example,
// pass "groupctl", "-b", "kafka:9092" to include the broker address. The words appear in messages,
// so they must not contain secrets.
func (a *Actor) WithCommands(words ...string) *Actor {
	with := *a
	with.groupctl = slices.Clone(words)
	return &with
}

// trackLookups returns a copy of the Actor for one call; see [rpc.Cluster.TrackLookups].
func (a *Actor) trackLookups() (*Actor, *rpc.Lookups) {
	cluster, lookups := a.cluster.TrackLookups()
	call := *a
	call.cluster = cluster
	return &call, lookups
}

// command formats a groupctl command for a group, quoted for the shell.
func (a *Actor) command(name, group string, flags ...string) string {
	return shell.Join(a.groupctl...) + " " + shell.OfGroup(name, group, flags...)
}
