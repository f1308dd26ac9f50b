package evening

import (
	"context"
	"hash/crc32"
	"net/http"
	"sync"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/format/mpegts/damagetest"
)

const (
	batchLength = 100 * time.Millisecond
	segment     = 2 * time.Second // between key frames
)

// A partner serves live channels as MPEG-TS by HTTP. All are one endless feed, so a channel costs only its writes.
type partner struct {
	mu     sync.Mutex // guards what follows
	recent []*batch   // those of the last segment; the last one is not complete
	down   string     // the path of the channel that has dropped out
}

// A batch is a piece of the feed.
type batch struct {
	complete chan struct{} // closed when the other fields are set
	data     []byte
	at       time.Time
	next     *batch
}

func newBatch() *batch { return &batch{complete: make(chan struct{})} }

// run plays the feed until ctx is done.
func (p *partner) run(ctx context.Context, feed damagetest.Feed) {
	began, end := time.Now(), batchLength
	b := p.joining(0)
	for at, datagram := range feed {
		if at >= end {
			b.at, b.next = began.Add(end), newBatch()
			if !backoff.Sleep(ctx, time.Until(b.at)) {
				return
			}
			close(b.complete)
			b, end = b.next, end+batchLength
			p.mu.Lock()
			p.recent = append(p.recent[max(0, len(p.recent)-int(segment/batchLength)):], b)
			p.mu.Unlock()
		}
		b.data = append(b.data, datagram...)
	}
}

// joining returns the first batch for a channel that is so far behind the feed.
func (p *partner) joining(delay time.Duration) *batch {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.recent[max(0, len(p.recent)-1-int(delay/batchLength))]
}

// drop takes the channel at a path off the air, and brings back the one before. "" drops none.
func (p *partner) drop(path string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.down = path
}

func (p *partner) isDown(path string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.down == path
}

// ServeHTTP sends a channel. Each has its own delay, or all segments would end at the same moment.
func (p *partner) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if p.isDown(r.URL.Path) {
		http.Error(w, "off the air", http.StatusServiceUnavailable)
		return
	}
	w.Header().Set("Content-Type", "video/mp2t")
	w.Header().Set("Transfer-Encoding", "identity")
	delay := time.Duration(crc32.ChecksumIEEE([]byte(r.URL.Path))) % segment
	for b := p.joining(delay); !p.isDown(r.URL.Path); b = b.next {
		select {
		case <-b.complete:
		case <-r.Context().Done():
			return
		}
		time.Sleep(time.Until(b.at.Add(delay)))
		if _, err := w.Write(b.data); err != nil {
			return
		}
	}
}
