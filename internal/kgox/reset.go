package kgox

import "github.com/twmb/franz-go/pkg/kgo"

// ResetToStart returns an option that makes the log's start the reset offset of a group's consumer, unless another
// option chooses a reset or forbids it. kgo's default silently takes a commit past the log's end for that end.
//
// kgo.ConsumeResetOffset would override the options before it, so this sets a private field. It does nothing with a
// version of kgo that lacks the field.
func ResetToStart() kgo.Opt { return kgo.WithHooks(resetHook{}) }

type resetHook struct{}

// OnNewClient implements kgo.HookNewClient. kgo calls it before any goroutine reads the field.
func (resetHook) OnNewClient(client *kgo.Client) {
	reset := privateField[kgo.Offset](client, "cfg", "resetOffset")
	if reset == nil || SettingsOf(client).Group == "" {
		return
	}
	parts := PartsOf(*reset)
	isDefault := parts.Rewinds && Find(client.Opts(), "ConsumeResetOffset") == nil
	if isDefault && !parts.NoReset {
		*reset = kgo.NewOffset().AtStart()
	}
}
