package encoder

import (
	"bytes"
	"slices"

	"weir/encoder/internal/fragment"
	"weir/playlist"
)

// maxEarlySplices is how many different messages of SCTE 35 wait for the first frame.
const maxEarlySplices = 16

// queueSplice keeps a message of SCTE 35 until a frame tells what its timestamp means.
func (p *program) queueSplice(section []byte) {
	if p.feed.noBreaks {
		return
	}
	p.messages = slices.DeleteFunc(p.messages, func(m []byte) bool { return bytes.Equal(m, section) })
	if len(p.messages) == maxEarlySplices {
		p.messages = slices.Delete(p.messages, 0, 1)
	}
	p.messages = append(p.messages, bytes.Clone(section))
}

// scheduleSplices adds the queued messages to the schedule, once there was a frame.
func (p *program) scheduleSplices() {
	if _, timed := p.mux.Time(0); !timed {
		return
	}
	f := p.feed
	timestamp, at := p.mux.Newest()
	for _, section := range p.messages {
		if news, err := p.splices.Add(section, timestamp, at); err != nil {
			f.journal.warn("SCTE 35 message of the input is ignored", err.Error())
		} else if news != "" {
			f.journal.noteSplice(news)
		}
	}
	p.messages = nil
}

// Breaks implements hlsinput.BreakSink.
func (p *program) Breaks(pts int64, cues []playlist.Cue) {
	if p.feed.noBreaks {
		return
	}
	at, timed := p.mux.Time(pts)
	if !timed {
		at = fragment.Zero // where the first frame will be
	}
	for _, c := range cues {
		if err := p.splices.AddCue(c, at); err != nil {
			p.feed.journal.warn("ad break in the input's playlist is ignored", err.Error())
		}
	}
}
