package encoder

import (
	"cmp"
	"context"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"weir/encoder/input"
	"weir/encoder/internal/fragment"
	"weir/encoder/internal/hlsinput"
	"weir/encoder/internal/subtitle"
	"weir/encoder/internal/teletext"
	"weir/internal/format/mpegts"
)

// A text is subtitles in one language.
type text struct {
	language string
	title    string // as the source has it
	impaired bool   // for people who are hard of hearing
	track    *subtitle.Track
}

// maxTexts is how many languages are published: videos may have dozens.
const maxTexts = 20

// liveTexts collects the subtitles of a reading, and tells its feed which there are. As a [mpegts.Sink] it reads teletext.
type liveTexts struct {
	feed *feed
	time func(timestamp int64) (time.Duration, bool) // converts the source's; false: not yet

	mu       sync.Mutex
	others   []text // that are no teletext of this transport stream
	teletext []teletextStream
}

type teletextStream struct {
	pid     uint16
	decoder *teletext.Decoder
	pages   []text
}

// add lists further subtitles.
func (x *liveTexts) add(list ...text) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.others = append(x.others, list...)
	x.publish()
}

// publish sets the subtitles that the feed's new followers get. The caller holds x.mu.
func (x *liveTexts) publish() {
	all := slices.Clone(x.others)
	for _, s := range x.teletext {
		all = append(all, s.pages...)
	}
	x.feed.offerTexts(all[:min(len(all), maxTexts)])
}

// Streams implements [mpegts.Sink]. A page that moves to another PID stays in its rendition.
func (x *liveTexts) Streams(list []mpegts.Stream) {
	x.mu.Lock()
	defer x.mu.Unlock()
	var former []text
	for _, s := range x.teletext {
		former = append(former, s.pages...)
	}
	x.teletext = nil
	for _, s := range list {
		if s.Coding != mpegts.Teletext {
			continue
		}
		t := teletextStream{pid: s.PID, decoder: teletext.NewDecoder(s.Pages)}
		for _, p := range t.decoder.Pages() {
			page := text{language: cmp.Or(p.Language, s.Language), impaired: p.Impaired, track: &subtitle.Track{}}
			if i := slices.IndexFunc(former, func(o text) bool { return o.language == page.language && o.impaired == page.impaired }); i >= 0 {
				page = former[i]
				former = slices.Delete(former, i, i+1)
			}
			t.pages = append(t.pages, page)
		}
		x.teletext = append(x.teletext, t)
	}
	x.publish()
}

// Unit implements [mpegts.Sink].
func (x *liveTexts) Unit(u *mpegts.Unit) {
	for _, s := range x.teletext { // only this goroutine changes it
		if s.pid != u.PID {
			continue
		}
		at, ok := x.time(shownAt(u))
		if !ok {
			return
		}
		for _, c := range s.decoder.Decode(at, u.Data) {
			s.pages[c.Page].track.Add(subtitle.Cue{Start: c.At, End: subtitle.Open, Text: c.Text})
		}
	}
}

// shownAt returns the timestamp of a unit of subtitles. Some broadcasters give them none, or those of another clock. They
// are shown as they arrive.
func shownAt(u *mpegts.Unit) int64 {
	if u.PCR >= 0 && (!u.Timed || ticks(mpegts.Since(u.PTS, u.PCR)).Abs() > 10*time.Second) {
		return u.PCR
	}
	return u.PTS
}

// ticks converts the 90 kHz of MPEG-TS.
func ticks(n int64) time.Duration { return time.Duration(n * 100000 / 9) }

// hlsTexts takes the subtitles of an HLS source.
type hlsTexts struct {
	*liveTexts
	done <-chan struct{}
	time func(timestamp int64) (time.Duration, bool)
	list []text
}

func (x *liveTexts) ofHLS(ctx context.Context) *hlsTexts {
	return &hlsTexts{liveTexts: x, done: ctx.Done(), time: x.time}
}

// Subtitles implements [hlsinput.TextSink].
func (x *hlsTexts) Subtitles(list []hlsinput.Rendition) {
	for _, r := range list {
		x.list = append(x.list, text{language: language(r.Language), title: r.Name, impaired: r.Impaired, track: &subtitle.Track{}})
	}
	x.add(x.list...)
}

// Cue implements [hlsinput.TextSink]. A cue that comes before the first frame waits for that.
func (x *hlsTexts) Cue(rendition int, c subtitle.Cue) {
	for end := time.Now().Add(openTimeout); time.Now().Before(end); {
		if at, ok := x.time(c.Start.Microseconds() * 9 / 100); ok {
			c.Start, c.End = at, at+c.End-c.Start
			x.list[rendition].track.Add(c)
			return
		}
		select {
		case <-time.After(tick):
		case <-x.done:
			return
		}
	}
}

// listWithin is how long the video waits for a list of subtitles that FFmpeg does not have.
const listWithin = 500 * time.Millisecond

// readTexts starts reading the subtitles that FFmpeg writes on pipes of their own, and those of HLS, which it ignores.
func (x *ffmpegReading) readTexts(ctx context.Context, texts *liveTexts) {
	for i, s := range x.how.Text {
		pipe, listed := x.proc.Pipes[i], make(chan []text, 1)
		first := text{language: language(s.Language), title: s.Title, impaired: s.Impaired, track: &subtitle.Track{}}
		x.tasks.Go(func() {
			if s.IsTeletext() {
				readTeletext(pipe, first, listed)
			} else {
				listed <- []text{first}
				_ = first.track.Read(pipe)
			}
			_, _ = io.Copy(io.Discard, pipe) // a full pipe would block FFmpeg
		})
		select {
		case list := <-listed:
			texts.add(list...)
		case <-time.After(listWithin):
			texts.add(first)
		}
	}
	if x.how.Relays {
		relay := newRelay(x.feed, nil)
		x.tasks.Go(func() { relay.readFile(x.proc.Pipes[len(x.how.Text)]) })
	}
	if hls := x.feed.memory.hlsSource(); hls != nil && x.in.Kind == input.HLS {
		zero, began := x.zero.get(x.proc, 0), time.Now()
		sink := texts.ofHLS(ctx)
		sink.time = func(timestamp int64) (time.Duration, bool) { // FFmpeg's output starts where it joined the source
			passed := time.Since(began)
			return fragment.Zero + passed + ticks(mpegts.Since(timestamp, (zero+passed).Microseconds()*9/100)), true
		}
		x.tasks.Go(func() {
			if err := hls.ReadSubtitles(ctx, sink); err != nil && ctx.Err() == nil {
				hls.Warn(err)
			}
		})
		time.Sleep(listWithin)
	}
}

// readTeletext reads the pages with subtitles from a pipe. first is the stream as FFmpeg lists it.
func readTeletext(pipe io.Reader, first text, listed chan<- []text) {
	r := teletext.NewReader(pipe)
	pages, err := r.Pages()
	if err != nil {
		return
	}
	list := make([]text, len(pages))
	for i, p := range pages {
		list[i] = text{language: cmp.Or(p.Language, first.language), title: first.title, impaired: p.Impaired, track: &subtitle.Track{}}
	}
	list[0].track = first.track
	listed <- list
	for c, err := r.Next(); err == nil; c, err = r.Next() {
		list[c.Page].track.Add(subtitle.Cue{Start: c.At, End: subtitle.Open, Text: c.Text})
	}
}

// language returns a code that can be part of a name: sources may say anything.
func language(code string) string {
	if strings.ContainsFunc(code, func(r rune) bool { return r != '-' && (r < 'A' || r > 'Z') && (r < 'a' || r > 'z') }) || strings.EqualFold(code, "und") {
		return ""
	}
	return strings.ToLower(code)
}
