package bench

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"weir/internal/format/mpegts"
)

const (
	tsPacket = 188 // bytes
	tsSync   = 0x47
	tsTicks  = 90_000 // of the clock, in a second

	// tsTarget stands for a target duration: a player starts with 3 s of MPEG-TS, and with half of that after a stall.
	tsTarget = time.Second
	// maxClockStep is the most that lies between two clock references, unless the clock has jumped. ISO 13818-1 2.7.2 allows 0.1 s.
	maxClockStep = time.Second
)

var errNoSync = errors.New("a packet of MPEG-TS lacks its sync byte")

func isPlaylist(target string) bool {
	path, _, _ := strings.Cut(target, "?")
	return strings.HasSuffix(path, ".m3u8")
}

// isRecorded reports whether a URL of weir or of the Xtream Codes API is that of a video or of catch-up.
func isRecorded(target string) bool {
	path, _, _ := strings.Cut(target, "?")
	marks := []string{"/vod/", "/movie/", "/series/", "/timeshift", "/@"}
	return slices.ContainsFunc(marks, func(mark string) bool { return strings.Contains(path, mark) })
}

// playStream plays MPEG-TS, and connects again when a live stream ends, as apps do. Like them it goes by the content of the
// response: if the URL leads to a playlist, it returns that.
func (v *Viewer) playStream(ctx context.Context, began time.Time) (*answer, error) {
	first := *v
	v.cmcd = nil // players of MPEG-TS report nothing
	defer func() { v.cmcd = first.cmcd }()
	p := &tsPlayer{deck: deck{Viewer: v, opened: began, counts: true}}
	defer p.close()
	recorded := isRecorded(v.opts.Path)
	tap := func() io.Writer {
		p.connect()
		return writerFunc(func(data []byte) (int, error) {
			err := p.receive(data)
			if err == nil && recorded {
				err = p.playDown(ctx, maxAhead)
			}
			return len(data), err
		})
	}
	for {
		before := p.clock
		a, err := v.openBy(ctx, "stream", request{tap: tap, endless: true, mayLack: p.playing})
		switch {
		case err != nil:
			return nil, err
		case a.status == http.StatusOK && !p.isTS:
			v.opts.Stats.request(a.size)
			if p.playing { // the channel is encrypted now
				v.onStart = func(*Viewer, time.Duration) {}
			}
			a.body = p.text
			return a, nil
		case recorded:
			p.over = true
			return nil, p.playOut(ctx)
		case p.clock == before: // the channel has ended
			p.over = true
			return nil, nil
		}
		v.opts.Path, v.edges, v.at = first.opts.Path, first.edges, first.at
		if err := pause(ctx, patience); err != nil {
			return nil, err
		}
	}
}

// A tsPlayer fills a deck by the clock references of MPEG-TS, and so does not depend on its bit rate.
type tsPlayer struct {
	deck

	// Of the present response.
	isTS     bool
	text     []byte // what it has, if that is no MPEG-TS
	partial  []byte // the start of a packet
	hasClock bool

	clockPID int
	clock    int64         // the latest reference
	media    time.Duration // that the deck does not have yet
	bytes    int64         // of that media
}

// connect prepares for another response.
func (p *tsPlayer) connect() {
	p.isTS, p.hasClock = false, false
	p.text, p.partial = nil, p.partial[:0]
}

// receive takes the next bytes of a response.
func (p *tsPlayer) receive(data []byte) error {
	switch {
	case len(data) == 0:
		return nil
	case p.isTS:
	case len(p.text) == 0 && data[0] == tsSync:
		p.isTS = true
		p.opts.Stats.request(0)
	case len(p.text)+len(data) > maxPlaylist:
		return fmt.Errorf("the body is no MPEG-TS, and has more than the %d bytes of a playlist", maxPlaylist)
	default:
		p.text = append(p.text, data...)
		return nil
	}
	p.opts.Stats.receive(int64(len(data)))
	p.bytes += int64(len(data))
	if err := p.readPackets(data); err != nil {
		p.opts.Stats.breach(err.Error())
		return err
	}
	// The first second stands for the first segment.
	if p.media > 0 && p.playing || p.media >= tsTarget {
		p.put(p.media, tsTarget, int64(float64(8*p.bytes)/p.media.Seconds()), time.Time{})
		p.media, p.bytes = 0, 0
	}
	return nil
}

func (p *tsPlayer) readPackets(data []byte) error {
	for len(data) > 0 {
		n := min(tsPacket-len(p.partial), len(data))
		packet := data[:n]
		data = data[n:]
		if n < tsPacket {
			p.partial = append(p.partial, packet...)
			if len(p.partial) < tsPacket {
				return nil
			}
			packet, p.partial = p.partial, p.partial[:0]
		}
		if packet[0] != tsSync {
			return errNoSync
		}
		p.readClock(packet)
	}
	return nil
}

// readClock adds the time since the clock reference before a packet's. A jump adds nothing.
func (p *tsPlayer) readClock(packet []byte) {
	clock, ok := mpegts.ClockReference(packet)
	pid := int(packet[1]&0x1f)<<8 | int(packet[2])
	if !ok || p.hasClock && pid != p.clockPID {
		return
	}
	step := time.Duration(mpegts.Since(clock, p.clock)) * time.Second / tsTicks
	if p.hasClock && step > 0 && step <= maxClockStep {
		p.media += step
	}
	p.clock, p.clockPID, p.hasClock = clock, pid, true
}
