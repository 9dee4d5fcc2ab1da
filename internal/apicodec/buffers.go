package apicodec

import (
	"math/bits"
	"sync"
)

// bufferPool reuses message buffers. bySize[i] holds the buffers with a capacity of 2^i bytes.
type bufferPool struct{ bySize [21]sync.Pool }

// Buffers is the pool of buffers for gRPC messages.
var Buffers bufferPool

// Get implements [mem.BufferPool]. The buffer may contain old data.
func (p *bufferPool) Get(length int) *[]byte {
	i := bits.Len(uint(max(length, 1) - 1))
	if i >= len(p.bySize) {
		b := make([]byte, length)
		return &b
	}
	if b, ok := p.bySize[i].Get().(*[]byte); ok {
		*b = (*b)[:length]
		return b
	}
	b := make([]byte, length, 1<<i)
	return &b
}

// Put implements [mem.BufferPool].
func (p *bufferPool) Put(b *[]byte) {
	size := cap(*b)
	if i := bits.Len(uint(size)) - 1; size > 0 && i < len(p.bySize) && size == 1<<i {
		p.bySize[i].Put(b)
	}
}
