package bench

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"net/url"
	"strings"
	"sync"
	"time"

	"weir/playlist"
)

// A reporter tells edges how a viewer's playback goes, by CMCD version 2 in the query of each request
// (CTA-5004-B). A nil reporter sends nothing.
type reporter struct {
	session string
	dash    bool // it plays an MPD

	mu      sync.Mutex // guards the following: a low-latency viewer loads several things at once
	sent    int        // reports
	started bool       // the first segment has come
	buffer  buffer     // a copy of the player's
	ends    time.Time  // the date of the buffer's end; zero: the playlist has no dates
	news    news
}

// news is what a player reports only once.
type news struct {
	firstFrame time.Duration // msd
	stallTime  time.Duration // bs and bsd: a stall that is over
	failure    string        // ec
}

// A track is what a media playlist has, in the terms of CMCD.
type track struct {
	object  string // ot: "v", "a" or "av"
	bitrate int64  // in bit/s; 0: not known
}

func newReporter() *reporter { return &reporter{session: rand.Text()} }

// trackOf returns what the media playlist of a variant has.
func trackOf(v *playlist.Variant) track {
	t := track{"av", v.Bandwidth}
	switch one := v.Codecs != "" && !strings.Contains(v.Codecs, ","); {
	case one && strings.HasPrefix(v.Codecs, "mp4a"):
		t.object = "a"
	case one || v.Audio != "":
		t.object = "v"
	}
	return t
}

// report returns target with the player's data, and the news among them. What is as in [Viewer.fetch].
func (r *reporter) report(target, what string, t track) (string, news) {
	if r == nil {
		return target, news{}
	}
	r.mu.Lock()
	started, buf, ends, n := r.started, r.buffer, r.ends, r.news
	number := r.sent // by which edges put reports in order that have overtaken each other
	r.news, r.sent = news{}, r.sent+1
	r.mu.Unlock()

	now, object, state := time.Now(), t.object, "s"
	switch what {
	case "multivariant", "playlist", "mpd":
		object = "m"
	case "init":
		object = "i"
	case "key", "licence":
		object = "k"
	case "time":
		object = "o"
	}
	if started {
		state = "p"
		if buf.stands(now) {
			state = "r"
		}
	}
	var data []byte // keys in alphabetical order
	if object == t.object && t.bitrate > 0 {
		data = fmt.Appendf(data, "br=(%d;%s),", (t.bitrate+500)/1000, object)
	}
	if n.stallTime > 0 {
		data = fmt.Appendf(data, "bs,bsd=(%d),", max(1, n.stallTime.Milliseconds()))
	}
	if n.failure != "" {
		data = fmt.Appendf(data, "ec=(%q),", n.failure)
	}
	if latency := now.Sub(ends) + buf.ahead(now); buf.began && !ends.IsZero() && latency > 0 {
		data = fmt.Appendf(data, "ltc=%d,", latency.Milliseconds())
	}
	if n.firstFrame > 0 {
		data = fmt.Appendf(data, "msd=%d,", max(1, n.firstFrame.Milliseconds()))
	}
	format := "h"
	if r.dash {
		format = "d"
	}
	data = fmt.Appendf(data, "ot=%s,sf=%s,sid=%q,sn=%d,sta=%s,v=2", object, format, r.session, number, state)
	separator := "?"
	if strings.Contains(target, "?") {
		separator = "&"
	}
	return target + separator + "CMCD=" + strings.ReplaceAll(url.QueryEscape(string(data)), "+", "%20"), n
}

// successor returns the reporter of the next title of the same page, which has the same session.
func (r *reporter) successor() *reporter {
	r.mu.Lock()
	defer r.mu.Unlock()
	return &reporter{session: r.session, sent: r.sent}
}

// event returns the report that the viewers' app posts at intervals.
func (r *reporter) event() string {
	r.mu.Lock()
	buf := r.buffer
	r.mu.Unlock()
	now, state := time.Now(), "p"
	if buf.stands(now) {
		state = "r"
	}
	return fmt.Sprintf("e=t,sid=%q,sta=%s,ts=%d,v=2", r.session, state, now.UnixMilli())
}

// failed notes that a request has failed, so that the next one reports that, and the news that were lost with it.
// A code of "" is no error of the player.
func (r *reporter) failed(code string, lost news) {
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.news = news{cmp.Or(r.news.firstFrame, lost.firstFrame), r.news.stallTime + lost.stallTime, cmp.Or(code, r.news.failure, lost.failure)}
}

// loaded notes the buffer after media was added that ends at a date, and the length of a stall that this has ended.
// The first media is the first frame of a viewer who began at that time.
func (r *reporter) loaded(buf buffer, ends time.Time, stallTime time.Duration, began time.Time) {
	if r == nil {
		return
	}
	since := time.Since(began)
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.started {
		r.started, r.news.firstFrame = true, max(since, 1)
	}
	r.buffer, r.ends = buf, ends
	r.news.stallTime += stallTime
}

// dateOf returns the date at which the segment with an index begins, or zero if the playlist does not say. The index
// after the last is that of the segment that is being made.
func dateOf(m *playlist.Media, index int) time.Time {
	var later time.Duration
	for i := index; i >= 0; i-- {
		s := m.Partial
		if i < len(m.Segments) {
			s = &m.Segments[i]
		}
		if i < index {
			later += s.Duration
		}
		if !s.ProgramDateTime.IsZero() {
			return s.ProgramDateTime.Add(later)
		}
		if s.Discontinuity {
			break
		}
	}
	return time.Time{}
}

// after returns the date that is d later. One that is not known stays so.
func after(date time.Time, d time.Duration) time.Time {
	if date.IsZero() {
		return date
	}
	return date.Add(d)
}
