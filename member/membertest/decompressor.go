package membertest

import (
	"math"
	"sync"

	"github.com/klauspost/compress/zstd"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/kgox"
)

// A decompressor closes each zstd decoder after use. kgo leaves that to a finalizer, which crashes the process
// if the decoder was created in virtual time.
type decompressor struct {
	otherCodecs kgo.Decompressor

	mu       sync.Mutex
	maxBytes int // the lowest limit of the clients that share it
}

func newDecompressor() *decompressor {
	return &decompressor{otherCodecs: kgo.DefaultDecompressor(), maxBytes: math.MaxInt32}
}

func decompressorOpts() []kgo.Opt {
	d := newDecompressor()
	return []kgo.Opt{kgo.WithDecompressor(d), kgo.WithHooks(d)}
}

// OnNewClient implements kgo.HookNewClient. kgo applies MaxDecompressBatchBytes only to its own decompressor.
func (d *decompressor) OnNewClient(client *kgo.Client) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.maxBytes = min(d.maxBytes, kgox.Value[int](client, kgo.MaxDecompressBatchBytes))
}

// Decompress implements kgo.Decompressor.
func (d *decompressor) Decompress(src []byte, codec kgo.CompressionCodecType) ([]byte, error) {
	batch, err := d.decode(src, codec)
	d.mu.Lock()
	defer d.mu.Unlock()
	if codec != kgo.CodecNone && len(batch) > d.maxBytes {
		return nil, kgo.ErrMaxDecompress
	}
	return batch, err
}

func (d *decompressor) decode(src []byte, codec kgo.CompressionCodecType) ([]byte, error) {
	if codec != kgo.CodecZstd {
		return d.otherCodecs.Decompress(src, codec)
	}
	decoder, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true))
	if err != nil {
		return nil, err
	}
	defer decoder.Close()
	return decoder.DecodeAll(src, nil)
}
