package zk

import (
	"context"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/groupkit/groupkit/inspect"
)

const (
	// target is the Problem target for the whole ensemble.
	target = "zookeeper"
	// consistencyReads limits the attempts to read a matching controller and
	// epoch.
	consistencyReads = 3
)

// Controller returns the active controller of a Kafka cluster in ZooKeeper mode, and the brokers
// that could replace it. connect has the format of zookeeper.connect, "host:port,host:port/chroot".
// The default port is 2181.
//
// In the result, [inspect.Controller.ZooKeeper] is set, and the KRaft quorum fields are nil. The
// controller and its epoch (/controller_epoch) always come from the same election. During a KRaft
// migration, Mode is the mode of the active controller, and the warning [inspect.CodeMigrating]
// describes the stage. In the dual-write phase, Controller waits up to 3 seconds for the KRaft
// controller's next write, and reports [inspect.MigrationSilent] if there is none. If the deadline
// ends that wait early, Errors has [inspect.CodeTimeout].
//
// If /controller does not exist, Errors has [inspect.CodeNoLeader]. The returned error is non-nil
// only if ZooKeeper did not respond, and is an [inspect.Problem].
//
// Controller requires READ on the znodes, which Kafka grants to everyone. It returns promptly when
// the context is done. Without a deadline, each server gets 5 seconds to open the session.
func Controller(ctx context.Context, connect string, options ...Option) (inspect.Answer[inspect.Controller], error) {
	observedAt := time.Now().UTC()
	fail := func(err error) (inspect.Answer[inspect.Controller], error) {
		p, ok := err.(inspect.Problem)
		if !ok {
			p = inspect.Problem{Code: inspect.CodeRequestFailed, Target: target, Message: err.Error(), Cause: err}
		}
		return inspect.Answer[inspect.Controller]{ObservedAt: observedAt, Warnings: []inspect.Problem{}, Errors: []inspect.Problem{p}}, p
	}
	s, err := open(ctx, connect, options)
	if err != nil {
		return fail(err)
	}
	defer s.close()
	if err := s.authenticate(); err != nil {
		return fail(s.problem(ctx, err))
	}
	var found nodes
	if err := s.readElection(&found); err != nil {
		return fail(s.problem(ctx, err))
	}
	if err := s.readRest(&found); err != nil {
		return fail(s.problem(ctx, err))
	}
	wait := firstWriteWait
	if deadline, ok := ctx.Deadline(); ok {
		wait = min(wait, time.Until(deadline)*4/5)
	}
	silent, err := isSilent(ctx, found, wait, s.readMigration)
	if err != nil {
		return fail(s.problem(ctx, err))
	}
	found.silent = silent && wait == firstWriteWait
	answer := answerFrom(found, observedAt)
	if silent && !found.silent {
		answer.Errors = append(answer.Errors, inspect.Problem{
			Code: inspect.CodeTimeout, Target: migrationPath,
			Message: "cannot confirm that the KRaft controller still writes to ZooKeeper: it did not before the timeout; increase the timeout (--timeout) to 5 seconds or more",
		})
	}
	return answer, nil
}

func (s *session) readMigration() (node, error) {
	content, stat, err := s.get(migrationPath)
	return nodeOf(content, stat), err
}

// readElection reads the epoch and the controller, and retries if an election
// happened in between.
func (s *session) readElection(found *nodes) error {
	for range consistencyReads {
		epoch, written, err := s.get(epochPath)
		if err != nil {
			return err
		}
		controller, made, err := s.get(controllerPath)
		if err != nil {
			return err
		}
		found.epoch, found.controller = nodeOf(epoch, written), nodeOf(controller, made)
		if made == nil || written == nil || made.Czxid == written.Mzxid {
			break
		}
	}
	return nil
}

// readRest reads the znodes that are independent of the election.
func (s *session) readRest(found *nodes) error {
	for path, into := range map[string]*node{migrationPath: &found.migration, clusterIDPath: &found.clusterID} {
		content, stat, err := s.get(path)
		if err != nil {
			return err
		}
		*into = nodeOf(content, stat)
	}
	brokers, _, err := ifExists(s.conn.Children(s.chroot + brokersPath))
	found.brokers = brokers
	return err
}

func nodeOf(content []byte, stat *zk.Stat) node {
	if stat == nil {
		return node{}
	}
	if content == nil {
		content = []byte{}
	}
	return node{content: content, created: time.UnixMilli(stat.Ctime), written: time.UnixMilli(stat.Mtime)}
}
