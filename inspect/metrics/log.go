package metrics

import (
	"log/slog"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/watch"
)

// mostLogged bounds the lines about one look.
const mostLogged = 10

// logged is a problem that was logged and goes on.
type logged struct {
	code   inspect.Code
	target string
}

// logLook logs problems that the look before did not have, and those that are over.
func (e *Exporter) logLook(problems []inspect.Problem) {
	now := make(map[logged]bool, len(problems))
	fresh := 0
	for _, p := range problems {
		key := logged{p.Code, p.Target}
		if !now[key] && !e.logged[key] {
			if fresh++; fresh <= mostLogged {
				e.options.Logger.Warn(p.Message, "reason", p.Code)
			}
		}
		now[key] = true
	}
	if fresh > mostLogged {
		e.options.Logger.Warn("more polls failed; see groupkit_group_look_failed for the affected groups", "problems", fresh-mostLogged)
	}
	if len(e.logged) > 0 && len(now) == 0 {
		e.options.Logger.Info("polling recovered for all groups")
	}
	e.logged = now
}

// logSight logs that a part of the cluster cannot be looked at, or can be again.
func (e *Exporter) logSight(sight *watch.SightChange) {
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
