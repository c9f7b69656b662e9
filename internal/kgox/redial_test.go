package kgox

import (
	"context"
	"errors"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

func TestACallerWithoutBackoffCannotSpinOnAFailedDial(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		refused := errors.New("refused")
		dial := new(Connections).MemberDialer(func(context.Context, string, string) (net.Conn, error) { return nil, refused }, func() bool { return true })
		began := time.Now()
		for range 200 {
			if _, err := dial(t.Context(), "tcp", "broker:9092"); !errors.Is(err, refused) {
				t.Fatalf("got %v, want %v", err, refused)
			}
		}
		if took := time.Since(began); took < time.Second {
			t.Errorf("200 attempts took %s, want at least 1s", took)
		}
	})
}
