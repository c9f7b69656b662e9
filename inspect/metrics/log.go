package metrics

import (
	"log/slog"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/watch"
)

// maxLogged limits the log lines per poll.
const maxLogged = 10

// logged identifies an ongoing problem that was already logged.
type logged struct {
	code   inspect.Code
	target string
}

// logPoll logs new problems, and the recovery from the last one. missing has the known groups that
// the poll did not find.
func (e *Exporter) logPoll(problems []inspect.Problem, missing []string) {
	if len(problems) == 0 && len(missing) > 0 {
		return // no recovery yet: they may have lost their coordinator
	}
	now := make(map[logged]bool, len(problems))
	fresh := 0
	for _, p := range problems {
		key := logged{p.Code, p.Target}
		if !now[key] && !e.logged[key] {
			if fresh++; fresh <= maxLogged {
				e.options.Logger.Warn(p.Message, "reason", p.Code)
			}
		}
		now[key] = true
	}
	if fresh > maxLogged {
		e.options.Logger.Warn("more polls failed; see groupkit_group_look_failed for the affected groups", "problems", fresh-maxLogged)
	}
	if len(e.logged) > 0 && len(now) == 0 {
		e.options.Logger.Info("polling recovered for all groups")
	}
	e.logged = now
}

// logOutage logs that polling a part of the cluster failed or recovered.
func (e *Exporter) logOutage(sight *watch.SightChange) {
	if sight.Superseded {
		return // the next event gives the new reason
	}
	about := []any{"part", sight.Part}
	if sight.Node != nil {
		about = append(about, "broker", *sight.Node)
	}
	if sight.Lost {
		e.options.Logger.Warn(sight.Message, append(about, "reason", sight.Code)...)
		return
	}
	e.options.Logger.Info("polling recovered", append(about, slog.Duration("after", sight.For.Duration()))...)
}
