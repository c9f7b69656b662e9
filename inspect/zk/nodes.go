package zk

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/groupkit/groupkit/inspect"
)

// Kafka's znodes, relative to the chroot.
const (
	controllerPath = "/controller"
	epochPath      = "/controller_epoch"
	brokersPath    = "/brokers/ids"
	migrationPath  = "/migration"
	clusterIDPath  = "/cluster/id"
)

// node is a znode. content is nil if it does not exist.
type node struct {
	content          []byte
	created, written time.Time
}

// nodes holds the znodes from which a result is built.
type nodes struct {
	controller, epoch, migration, clusterID node
	// brokers are the children of /brokers/ids, or nil if it does not exist.
	brokers []string
	// silent means that the KRaft controller was observed not to write.
	silent bool
}

// answerFrom decodes each znode independently, so that a malformed one does not
// hide the others.
func answerFrom(n nodes, observedAt time.Time) inspect.Answer[inspect.Controller] {
	mode, source := inspect.ModeZooKeeper, controllerPath
	zk := &inspect.ZooKeeper{}
	answer := inspect.Answer[inspect.Controller]{
		ObservedAt: observedAt, Warnings: []inspect.Problem{}, Errors: []inspect.Problem{},
		Data: inspect.Controller{ZooKeeper: zk},
	}
	missing := func(code inspect.Code, path, message string) {
		answer.Errors = append(answer.Errors, inspect.Problem{Code: code, Target: path, Message: message})
	}
	unreadable := func(path string, err error) {
		missing(inspect.CodeRequestFailed, path, fmt.Sprintf("cannot decode the znode %s: %v", path, err))
	}

	if n.clusterID.content != nil {
		var id struct{ ID *string }
		if err := json.Unmarshal(n.clusterID.content, &id); err != nil {
			unreadable(clusterIDPath, err)
		}
		answer.ClusterID = id.ID
	}
	if n.controller.content == nil && n.epoch.content == nil && n.brokers == nil {
		missing(inspect.CodeUnsupported, controllerPath, "ZooKeeper has no Kafka data at this path; check the chroot, the path after the last server, as in zookeeper.connect")
		return answer
	}
	answer.Data.Mode, answer.Data.Source = &mode, &source
	if n.epoch.content != nil {
		epoch, err := strconv.ParseInt(strings.TrimSpace(string(n.epoch.content)), 10, 32)
		if err != nil {
			unreadable(epochPath, err)
		} else {
			answer.Data.Epoch = known(int32(epoch))
		}
	}
	if n.brokers != nil {
		zk.Brokers = []int32{}
	}
	for _, name := range n.brokers {
		id, err := strconv.ParseInt(name, 10, 32)
		if err != nil {
			unreadable(brokersPath, err)
			continue
		}
		zk.Brokers = append(zk.Brokers, int32(id))
	}
	slices.Sort(zk.Brokers)
	if n.controller.content == nil {
		missing(inspect.CodeNoLeader, controllerPath, "there is currently no controller: no broker has claimed /controller yet")
	} else if err := readController(n.controller, &answer.Data); err != nil {
		unreadable(controllerPath, err)
	}
	if n.migration.content != nil {
		migration, err := readMigration(n.migration)
		if err != nil {
			unreadable(migrationPath, err)
		} else {
			migration.Stage = stageOf(answer.Data, migration, n.silent)
			zk.Migration = migration
		}
	}
	answer.Warnings = append(answer.Warnings, migrationWarning(answer.Data)...)
	return answer
}

func readController(n node, c *inspect.Controller) error {
	var holder struct {
		BrokerID             *int32 `json:"brokerid"`
		KRaftControllerEpoch *int32 `json:"kraftControllerEpoch"`
	}
	if err := json.Unmarshal(n.content, &holder); err != nil {
		return err
	}
	if holder.BrokerID == nil || *holder.BrokerID < 0 {
		return fmt.Errorf("it names no broker")
	}
	c.Node = holder.BrokerID
	c.ZooKeeper.Since = timeOf(n.created)
	if holder.KRaftControllerEpoch != nil && *holder.KRaftControllerEpoch >= 0 {
		mode := inspect.ModeKRaft
		c.Mode, c.ZooKeeper.KRaftEpoch = &mode, holder.KRaftControllerEpoch
	}
	return nil
}

// timeOf returns nil for a time outside the years 1970 to 9999.
func timeOf(at time.Time) *time.Time {
	if at = at.UTC(); at.Year() < 1970 || at.Year() > 9999 {
		return nil
	}
	return &at
}

func readMigration(n node) (*inspect.Migration, error) {
	var m struct {
		ID       int32 `json:"kraft_controller_id"`
		Epoch    int32 `json:"kraft_controller_epoch"`
		Offset   int64 `json:"kraft_metadata_offset"`
		LogEpoch int32 `json:"kraft_metadata_epoch"`
	}
	m.ID = -1
	m.Epoch = -1
	m.Offset = -1
	m.LogEpoch = -1
	if err := json.Unmarshal(n.content, &m); err != nil {
		return nil, err
	}
	return &inspect.Migration{Controller: known(m.ID), ControllerEpoch: known(m.Epoch), MetadataOffset: known(m.Offset), MetadataEpoch: known(m.LogEpoch), Written: timeOf(n.written)}, nil
}

// stageOf returns the stage of a migration.
func stageOf(c inspect.Controller, m *inspect.Migration, silent bool) string {
	switch {
	case c.ZooKeeper.KRaftEpoch == nil && m.MetadataOffset != nil && c.Node != nil:
		return inspect.MigrationUndone
	case c.ZooKeeper.KRaftEpoch == nil:
		return inspect.MigrationBegun
	case m.MetadataOffset == nil:
		return inspect.MigrationCopies
	case silent && m.Written != nil:
		return inspect.MigrationSilent
	}
	return inspect.MigrationWritesBoth
}

// migrationWarning says whether ZooKeeper or KRaft is in control, once a
// migration has started.
func migrationWarning(c inspect.Controller) []inspect.Problem {
	if c.ZooKeeper.Migration == nil && c.ZooKeeper.KRaftEpoch == nil {
		return nil
	}
	p := inspect.Problem{Code: inspect.CodeMigrating, Target: controllerPath}
	m := c.ZooKeeper.Migration
	claimed := c.ZooKeeper.KRaftEpoch != nil
	switch {
	case claimed && m != nil && m.Stage == inspect.MigrationSilent:
		p.Message = fmt.Sprintf("KRaft is in control: KRaft controller %d claimed %s, and has not written to ZooKeeper since %s. Either the migration is complete, so query the brokers for the controller, or the KRaft controllers are down", *c.Node, controllerPath, m.Written.Format(time.RFC3339))
	case claimed && m != nil && m.Stage == inspect.MigrationWritesBoth:
		p.Message = fmt.Sprintf("KRaft is in control: KRaft controller %d has claimed %s, and also writes metadata changes to ZooKeeper; unlisted brokers run in KRaft mode, or are down", *c.Node, controllerPath)
	case claimed:
		p.Message = fmt.Sprintf("KRaft is in control: KRaft controller %d has claimed %s, and is copying the metadata from ZooKeeper", *c.Node, controllerPath)
	case c.Node != nil && m.Stage == inspect.MigrationUndone:
		p.Message = fmt.Sprintf("ZooKeeper is in control: broker %d holds %s, which a KRaft controller held before; the migration was rolled back", *c.Node, controllerPath)
	case c.Node != nil:
		p.Message = fmt.Sprintf("ZooKeeper is in control: broker %d holds %s, and the KRaft controllers are waiting for all brokers to be ready for the migration", *c.Node, controllerPath)
	default:
		p.Message = fmt.Sprintf("there is currently no controller: %s has no owner, and the KRaft controllers have started to migrate the cluster", controllerPath)
	}
	return []inspect.Problem{p}
}

// known returns nil for a negative number, which means "none" in Kafka.
func known[T int32 | int64](n T) *T {
	if n < 0 {
		return nil
	}
	return &n
}
