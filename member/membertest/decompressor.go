package membertest

import (
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/kgox"
)

// zstdHook makes kgo's decompressor safe in virtual time, where the finalizer of a zstd decoder crashes the process.
// Replacing the decompressor would override the client's own decompressor, pools and size limit.
type zstdHook struct{}

// OnNewClient implements kgo.HookNewClient.
func (zstdHook) OnNewClient(client *kgo.Client) { kgox.DropZstdFinalizers(client) }
