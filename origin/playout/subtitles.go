package playout

import (
	"context"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"weir/origin/internal/pushed"
)

const maxSubtitles = 16 << 20 // bytes of one file

var (
	cueTiming  = regexp.MustCompile(`(?m)^[ \t]*([\d:.]+)[ \t]*-->[ \t]*([\d:.]+)`)
	mapMedia   = regexp.MustCompile(`X-TIMESTAMP-MAP=.*MPEGTS:(\d+)`)
	mapLocal   = regexp.MustCompile(`X-TIMESTAMP-MAP=.*LOCAL:([\d:.]+)`)
	lineBreaks = strings.NewReplacer("\r\n", "\n", "\r", "\n")
)

// subtitles returns the cues that are shown during segment j of an airing; none if t is nil. A programme may have all
// its cues in one file, so they are chosen one by one.
func (r reader) subtitles(ctx context.Context, p *programme, t *track, a *airing, j int) ([]byte, error) {
	lead := p.lead().periods[a.index]
	cuts := a.cuts(r.segmentDuration, lead.starts, lead.starts)
	from, to := lead.starts[cuts[j]], lead.starts[cuts[j+1]]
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
		for _, block := range cuesOf(string(text), lead.times.Base, from.duration(), to.duration(), len(seen) == 0) {
			if !seen[block] { // a cue is in each file that it overlaps
				seen[block], out = true, append(out, block+"\n\n"...)
			}
		}
	}
	return out, nil
}

// cuesOf returns the cues of a file that overlap from and to, with times since the media time base. With styles, the
// blocks of styles and regions come first.
func cuesOf(text string, base, from, to time.Duration, styles bool) (blocks []string) {
	header, body, _ := strings.Cut(lineBreaks.Replace(text), "\n\n")
	var zero time.Duration // the media time of cue time 0: HLSbis 3.1.4
	if m := mapMedia.FindStringSubmatch(header); m != nil {
		if ticks, err := strconv.ParseUint(m[1], 10, 64); err == nil {
			zero = time.Duration(ticks%(1<<33)) * time.Second / 90000
		}
	}
	if m := mapLocal.FindStringSubmatch(header); m != nil {
		local, _ := pushed.CueTime(m[1])
		zero -= local
	}
	for block := range strings.SplitSeq(body, "\n\n") {
		block = strings.Trim(block, "\n")
		m := cueTiming.FindStringSubmatchIndex(block)
		if m == nil {
			if styles && (strings.HasPrefix(block, "STYLE") || strings.HasPrefix(block, "REGION")) {
				blocks = append(blocks, block)
			}
			continue
		}
		begins, ok1 := pushed.CueTime(block[m[2]:m[3]])
		ends, ok2 := pushed.CueTime(block[m[4]:m[5]])
		// The clock of the map wraps after 26.5 hours: the time that is nearest to the segment counts.
		at := from + pushed.TimeDifference((zero+begins)%pushed.ClockWrap, (base+from)%pushed.ClockWrap, true)
		if until := at + ends - begins; ok1 && ok2 && at < to && until > from {
			blocks = append(blocks, block[:m[0]]+cueTime(at)+" --> "+cueTime(until)+block[m[1]:])
		}
	}
	return blocks
}

func cueTime(d time.Duration) string {
	ms := max(0, millisOf(d))
	return fmt.Sprintf("%02d:%02d:%02d.%03d", ms/3600_000, ms/60_000%60, ms/1000%60, ms%1000)
}
