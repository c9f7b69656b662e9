package members

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestClientContextIsNamedIfCanceledInTheGroup(t *testing.T) {
	for name, start := range map[string]func(*scene) (stop func()){
		"election": (*scene).startElection,
		"member": func(s *scene) func() {
			_, stop := s.startMember()
			return stop
		},
	} {
		for _, inGroup := range []bool{true, false} {
			t.Run(fmt.Sprintf("%s, in the group %t", name, inGroup), func(t *testing.T) {
				inScene(t, byError, func(t *testing.T, s *scene) {
					ctx, cancel := context.WithCancel(t.Context())
					s.cfg.Client = append(s.cfg.Client, kgo.WithContext(ctx))
					stop := start(s)
					defer stop()
					s.pass(10 * time.Second)
					want := 1
					if !inGroup {
						want = 0
						stop()
					}
					cancel()
					time.Sleep(time.Second)
					if got := strings.Count(s.log.String(), "kgo.WithContext"); got != want {
						t.Errorf("got the log %q, want %d warnings about kgo.WithContext", s.log, want)
					}
				})
			})
		}
	}
}
