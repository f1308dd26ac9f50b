package playout

import (
	"context"
	"fmt"
	"math"
	"strings"
	"time"

	"weir/internal/format/timedtext"
	"weir/origin/internal/input/pushed"
)

const maxSubtitles = 16 << 20 // bytes of one file

// subtitles returns the cues that are shown during segment j of an airing; none if t is nil. A programme may have all
// its cues in one file, so they are chosen one by one.
func (r reader) subtitles(ctx context.Context, p *programme, t *track, a *airing, j int) ([]byte, error) {
	lead := p.lead().periods[a.index]
	cuts := a.cuts(r.segmentDuration, lead.starts, lead.starts)
	from, to := lead.starts[cuts[j]], lead.starts[cuts[j+1]]
	end := time.Duration(math.MaxInt64)
	if a.joint != nil { // no discontinuity takes a cue off the next programme
		to, end = min(to, a.end-a.start), (a.end - a.start).duration()
	}
	start := (p.mediaStart(a)%pushed.ClockWrap + pushed.ClockWrap) % pushed.ClockWrap
	out := fmt.Appendf(nil, "WEBVTT\nX-TIMESTAMP-MAP=MPEGTS:%d,LOCAL:00:00:00.000\n\n", start.Microseconds()*9/100)
	if t == nil {
		return out, nil
	}
	x, seen := t.periods[a.index], map[string]bool{}
	for i, f := range x.files {
		if !f.exists() || x.starts[i+1] <= from || x.starts[i] >= to {
			continue
		}
		text, err := r.get(ctx, f, maxSubtitles)
		if err != nil {
			return nil, err
		}
		base := lead.times.Base
		shown := timedtext.ReadSegment(string(text), base+from.duration(), base+to.duration())
		var blocks []string
		if len(seen) == 0 {
			blocks = shown.Styles
		}
		for _, c := range shown.Cues {
			c.Start, c.End = max(0, c.Start-base).Round(time.Millisecond), min(end, c.End-base).Round(time.Millisecond)
			blocks = append(blocks, strings.Trim(string(c.Append(nil)), "\n"))
		}
		for _, block := range blocks {
			if !seen[block] { // a cue is in each file that it overlaps
				seen[block], out = true, append(out, block+"\n\n"...)
			}
		}
	}
	return out, nil
}
