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

// A strength is a compression setting. A record can need a stronger setting than the user's client
// has, because its original producer may have used a better codec or level.
type strength int32

const (
	usual    strength = iota // same as the user's client
	bestGzip                 // readable by all consumers
	bestZstd
)

// A compressor compresses at the most recently stored strength.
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
