package ingest

import (
	"cmp"
	"errors"
	"io"
	"strings"

	"weir/internal/transport/web"
	"weir/origin/internal/channel/packager"
	"weir/origin/internal/input/coding"
	"weir/origin/internal/input/paths"
	"weir/origin/internal/input/pushed"
	"weir/origin/internal/input/sequence"
)

// ReasonRefused is the reason for refusing the media of a channel that the origin's memory has no room for.
const ReasonRefused = "channel_refused"

// ErrMemory says that there is no room for one upload.
var ErrMemory = errors.New("memory is full")

// A Memory shares an origin's memory out among its channels. Its callers hold no lock.
type Memory interface {
	// Admit returns an error with [ReasonRefused] unless the channel may begin an upload of media.
	Admit(channel string) error
	// Grow returns such an error, or [ErrMemory], unless that upload may take more memory.
	Grow(channel string) error
}

// Need forecasts the memory that this encoder's push takes on air. It counts the segments that wait to be published.
func (c *Channel) Need() packager.Need {
	waiting := func(r *packager.Rendition) []sequence.Step { return c.seq.of(r).held }
	return c.Pub.Renditions().NeedWith(waiting, cmp.Or(c.seq.parent, c.Pub).Config.Window)
}

// Interrupt drops the media that are not published yet, because memory has no room for the channel. That goes on with
// the next segment that it receives, and waits for none before.
func (c *Channel) Interrupt() {
	c.Advisor.restartClock()
	store := c.Pub.Store
	for _, r := range c.seq.all() {
		r.discardHeld(store)
		if r.Status().Open == nil {
			r.feed.dropAll()
		}
		r.Reorder.Interrupt()
	}
	for _, u := range store.ByPath {
		if u.Format != pushed.InitSegment && u.Holders == 1 {
			store.Remove(u)
			store.Release(u)
		}
	}
}

// admitBody decides by an upload's first bytes whether it is taken. A refused channel's init segments are, like its
// playlists: FFmpeg sends them only once, and the channel cannot return without them.
func (rcv *Receiver) admitBody(t Target, body *bodyReader, first []byte) error {
	admit := func() error {
		body.room = func() error { return rcv.Memory.Grow(t.Channel) }
		if err := rcv.Memory.Admit(t.Channel); err != nil {
			return err
		}
		return body.room()
	}
	if startsWithInit(first) {
		body.room = admit // media may follow in the same body
		return nil
	}
	return admit()
}

// startsWithInit reports whether a body with these first bytes starts with an init segment.
func startsWithInit(first []byte) bool {
	return pushed.Sniff(first) == pushed.InitSegment || len(first) >= 8 && string(first[4:8]) == "ftyp"
}

// roomForText is the check of memory for playlists and init segments.
func (rcv *Receiver) roomForText() error {
	if rcv.Full() {
		return ErrMemory
	}
	return nil
}

// discardBody reads the rest of a refused channel's upload. FFmpeg may exit if the connection closes while it sends,
// and other clients would not get to read the reason.
func (rcv *Receiver) discardBody(t Target, req *web.Request, body *bodyReader) {
	ends := coding.Length(req) >= 0 || strings.HasPrefix(req.Header.Get("User-Agent"), "Lavf/")
	if ends && !t.local && !paths.IsStream(t.path) {
		body.c = nil
		body.room = func() error { return nil }
		_, _ = io.Copy(io.Discard, body) // the upload is refused however it ends
	}
}
