package cluster

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/output"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/session"
	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/zk"
)

func zooKeeperTables(t *output.Table, c inspect.Controller) {
	t.Row("CONTROLLER", "EPOCH", "HELD-BY", "SINCE", "BROKERS", "SOURCE")
	t.Row(output.Number(c.Node), output.Number(c.Epoch), output.OptionalName(c.Mode), output.Time(c.ZooKeeper.Since), numbersOrNone(c.ZooKeeper.Brokers), output.OptionalName(c.Source))
	m := c.ZooKeeper.Migration
	if m == nil {
		return
	}
	t.Gap()
	t.Row("MIGRATION", "KRAFT-CONTROLLER", "KRAFT-EPOCH", "METADATA-OFFSET", "WRITTEN")
	t.Row(output.Name(m.Stage), output.Number(m.Controller), output.Number(m.ControllerEpoch), output.Number(m.MetadataOffset), output.Time(m.Written))
}

// watchZooKeeper prints events until ctx is canceled, which is not an error.
func watchZooKeeper(ctx context.Context, s *session.Session, connect string, options []zk.Option, schema string, asLines bool) error {
	for event, err := range zk.Watch(ctx, connect, options...) {
		if err != nil {
			if problem, ok := errors.AsType[inspect.Problem](err); ok && problem.Code == inspect.CodeInvalidName {
				return exit.Usagef("%s", problem.Message)
			}
			return err
		}
		isAboutConnection := event.Kind == zk.Disconnected || event.Kind == zk.Reconnected
		if isAboutConnection {
			s.Say(eventLine(event))
		}
		if asLines {
			err = output.WriteEvent(s.Stdout, schema, event)
		} else if !isAboutConnection {
			_, err = fmt.Fprintln(s.Stdout, eventLine(event))
		}
		if err != nil {
			return fmt.Errorf("cannot write the event: %w", err)
		}
	}
	return nil
}

func eventLine(e zk.Event) string {
	at := output.Clock(e.At, ".000")
	controller := func(n *int32) string {
		if n == nil {
			return "nobody"
		}
		return output.Number(n)
	}
	switch e.Kind {
	case zk.Snapshot:
		line := fmt.Sprintf("%s  controller %s, epoch %s, held by %s; brokers %s", at, controller(e.Controller.Node), output.Number(e.Controller.Epoch), output.OptionalName(e.Controller.Mode), numbersOrNone(e.Controller.ZooKeeper.Brokers))
		if m := e.Controller.ZooKeeper.Migration; m != nil {
			line += "; migration: " + output.Name(m.Stage)
		}
		return line
	case zk.ControllerChanged:
		line := fmt.Sprintf("%s  controller %s → %s, epoch %s, held by %s", at, controller(e.From), controller(e.To), output.Number(e.Controller.Epoch), output.OptionalName(e.Controller.Mode))
		if e.Missed > 0 {
			line += "; missed " + output.Count(e.Missed, "election") + " in between"
		}
		return line
	case zk.BrokersChanged:
		var parts []string
		if len(e.Up) > 0 {
			parts = append(parts, "up "+output.Numbers(e.Up))
		}
		if len(e.Down) > 0 {
			parts = append(parts, "down "+output.Numbers(e.Down))
		}
		return fmt.Sprintf("%s  brokers %s; now %s", at, strings.Join(parts, ", "), numbersOrNone(e.Controller.ZooKeeper.Brokers))
	case zk.MigrationChanged:
		m := e.Controller.ZooKeeper.Migration
		if m == nil {
			return at + "  migration: rolled back; ZooKeeper has no migration state"
		}
		line := fmt.Sprintf("%s  migration: %s", at, output.Name(m.Stage))
		if m.Controller != nil {
			line += fmt.Sprintf(", by KRaft controller %d, epoch %s", *m.Controller, output.Number(m.ControllerEpoch))
		}
		return line
	case zk.Disconnected:
		return fmt.Sprintf("%s  disconnected: %s", at, problemText(e.Problem))
	case zk.Reconnected:
		return at + "  reconnected: ZooKeeper responds again"
	}
	return fmt.Sprintf("%s  %s", at, e.Kind)
}

func problemText(p *inspect.Problem) string {
	if p == nil {
		return "no ZooKeeper server responds"
	}
	return output.Printable(p.Message)
}

// numbersOrNone distinguishes an empty list from an unknown (nil) one.
func numbersOrNone(ns []int32) string {
	if ns != nil && len(ns) == 0 {
		return "none"
	}
	return output.Numbers(ns)
}
