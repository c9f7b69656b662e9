package xtime

import (
	"context"
	"testing"
	"time"
)

func TestSleep(t *testing.T) {
	if !Sleep(t.Context(), time.Millisecond) {
		t.Error("Sleep returned false with a live context, want true")
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	began := time.Now()
	if Sleep(ended, time.Minute) || time.Since(began) > 30*time.Second {
		t.Error("Sleep completed with a canceled context, want a prompt false")
	}
}
