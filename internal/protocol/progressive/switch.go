package progressive

import (
	"context"
	"io"
	"path"
	"time"

	"weir/internal/format/mpegts"
	"weir/internal/transport/web"
)

const (
	// switchWithin is for how long a switch may hold up a stream. It is well within a player's buffer.
	switchWithin = 2 * time.Second
	// maxSkew is by how much the starts of two variants' chunks may differ, in 90 kHz. If they have the same number,
	// maxReordering holds: the dates of a copied rendition with B-frames are some frames before those of encoded ones.
	maxSkew, maxReordering = 9000, 45000
)

// A Switcher is called before each chunk of a stream but the first, and never concurrently. It may call try with other
// variants of the title, until that reports that the stream has switched to one.
type Switcher func(ctx context.Context, try func(Variant) bool)

// Dir returns the directory of the variant's chunks, which stays the same from offer to offer.
func (v *Variant) Dir() string {
	dir, _ := path.Split(v.Path)
	return dir
}

// offerSwitch returns the chunk to send in the place of c, and closes c if that is another.
func (f *Follower) offerSwitch(c chunk) chunk {
	var deadline time.Time
	f.switcher(f.ctx, func(v Variant) bool {
		if deadline.IsZero() {
			deadline = time.Now().Add(switchWithin)
		}
		ctx, cancel := context.WithDeadline(f.ctx, deadline)
		defer cancel()
		other, ok := f.counterpart(ctx, v.Dir(), c.name)
		if ok {
			c.body.Close()
			v.End, v.Live = f.variant.End, f.variant.Live
			c, f.variant = other, v
		}
		return ok
	})
	return c
}

// counterpart returns the chunk of another variant that starts when the named one does, if a player can go on with it.
// Timestamps, PIDs and continuity counters are alike in all variants.
func (f *Follower) counterpart(ctx context.Context, dir, name string) (_ chunk, ok bool) {
	number, start, _ := ParseChunk(name)
	for range 2 { // if the variant's number or date differs, the origin sends a pause that leads to its chunk
		resp, err := f.fetch(ctx, dir+name)
		if err != nil { // the stream stays with its variant
			break
		}
		c, ok := chunkOf(name, resp)
		if ok && c.format != "" && !f.format.Differs(c.format) && c.startsWithKeyFrame(ctx) {
			return c, true
		}
		resp.Close()
		nextNumber, next, _ := ParseChunk(c.next)
		skew := max(next-start, start-next)
		if !ok || skew > maxReordering || skew > maxSkew && nextNumber != number {
			break
		}
		name = c.next
	}
	return chunk{}, false
}

// startsWithKeyFrame reports whether no frame of the first track starts before the chunk's key frame. Audio may.
func (c *chunk) startsWithKeyFrame(ctx context.Context) bool {
	if c.key < 0 {
		return false
	}
	r := web.NewReader(ctx, c.body, 0)
	var packet [packetSize]byte
	for range c.key / int64(len(packet)) {
		if _, err := io.ReadFull(r, packet[:]); err != nil {
			return false
		}
		// ISO 13818-1 2.4.3.2: payload_unit_start_indicator and PID.
		if packet[1]&0x40 != 0 && int(packet[1]&0x1f)<<8|int(packet[2]) == mpegts.FirstPID {
			return false
		}
	}
	return true
}
