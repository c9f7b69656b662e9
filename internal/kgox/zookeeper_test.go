package kgox_test

import (
	"net"
	"testing"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/testutil/scripted"
)

func TestSkipTopicConfigsKeepsTheMarkOfTLS(t *testing.T) {
	options := kgox.TLSDialer(new(net.Dialer).DialContext)
	client := scripted.NewClient(t, kgox.SkipTopicConfigs(options)...)
	if skips, usesTLS := kgox.SkipsTopicConfigs(client), kgox.UsesTLS(client); !skips || !usesTLS {
		t.Errorf("got skipped configs: %t, and TLS: %t, want both", skips, usesTLS)
	}
}
