package scenarios

import (
	"errors"
	"strings"
	"testing"

	"github.com/groupkit/groupkit/member"
)

func TestDeadLetterPermanent(t *testing.T) {
	bad := member.Permanent(errors.New("invalid order"))
	for _, c := range []struct {
		err  error
		want member.Decision
	}{
		{bad, member.DeadLetter},
		{errors.Join(bad, member.ErrDeadLetter), member.DeadLetter},
		{member.ErrDeadLetter, member.DeadLetter},
		{errors.New("the database is down"), member.Retry},
		{&member.PanicError{In: "the handler"}, member.Retry},
		{member.ErrRetryTopic, member.Retry},
	} {
		if got := member.DeadLetterPermanent(t.Context(), member.Failure{Err: c.err}); got != c.want {
			t.Errorf("got decision %d for %q, want %d", got, c.err, c.want)
		}
	}
	_, err := member.New(member.Config{OnFailure: member.DeadLetterPermanent})
	if want := "set Config.DeadLetterTopic"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got error %v without a dead-letter topic, want %q", err, want)
	}
}
