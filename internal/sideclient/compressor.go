package sideclient

import (
	"bytes"
	"compress/gzip"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/klauspost/compress/zstd"
	"github.com/twmb/franz-go/pkg/kgo"
)

// A strength is how hard a compressor tries. The producer of the original record may have used a better
// codec than the user's client, or a higher level.
type strength int32

const (
	usual    strength = iota // like the user's client
	bestGzip                 // which all consumers can read
	bestZstd
)

// A compressor compresses at the strength that was set last.
type compressor struct {
	strength atomic.Int32

	usual, gzip kgo.Compressor // usual is nil for no compression
	zstd        sync.Pool      // of *zstd.Encoder, which takes tens of megabytes
}

func newCompressor(usual kgo.Compressor) *compressor {
	best, _ := kgo.DefaultCompressor(kgo.GzipCompression().WithLevel(gzip.BestCompression)) // fails only for unknown codecs
	return &compressor{usual: usual, gzip: best, zstd: sync.Pool{New: func() any {
		// kgo's own encoder has a window of 64 KiB, and misses repetitions that other clients find.
		encoder, _ := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedBestCompression), zstd.WithEncoderConcurrency(1)) // fails only for invalid options
		return encoder
	}}}
}

// Compress implements kgo.Compressor.
func (c *compressor) Compress(dst *bytes.Buffer, src []byte, flags ...kgo.CompressFlag) ([]byte, kgo.CompressionCodecType) {
	switch s := strength(c.strength.Load()); {
	case s == bestZstd && !slices.Contains(flags, kgo.CompressDisableZstd):
		encoder := c.zstd.Get().(*zstd.Encoder)
		defer c.zstd.Put(encoder)
		return encoder.EncodeAll(src, nil), kgo.CodecZstd
	case s != usual:
		return c.gzip.Compress(dst, src, flags...)
	case c.usual != nil:
		return c.usual.Compress(dst, src, flags...)
	}
	return src, kgo.CodecNone
}
