package hlsinput

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/asticode/go-astits"

	"weir/encoder/internal/subtitle"
	"weir/internal/format/mpegts"
)

// An origin is the servers of a source. Its lists are live: 20 s have passed at the start.
type origin struct {
	files map[string]string
	lists map[string]*list                   // by directory
	fault func(*http.Request) *http.Response // nil, or nil as its result: there is none
	began time.Time

	mu       sync.Mutex
	requests []string
	warnings []string
}

// A list is a media playlist at DIRECTORY/list, whose segments have only their number for a name.
type list struct {
	video, audio bool
	length       time.Duration    // of a segment; 0: 2 s
	late         time.Duration    // by which it is behind the others
	last         int              // it ends before this segment; 0: never
	vod          bool             // it lists all at once
	tags         map[int]string   // before segments
	clock        func(n int) int  // a segment's first timestamp, in seconds; nil: its place in the list
	pid          func(n int) int  // of its first stream; nil: 0x100
	body         func(int) []byte // nil: MPEG-TS
}

func (l *list) seconds() int { return int(cmp.Or(l.length, 2*time.Second) / time.Second) }

// text returns the playlist as it is so long after the start.
func (l *list) text(passed time.Duration) string {
	end := int((passed+20*time.Second-l.late)/time.Second) / l.seconds()
	if l.last > 0 {
		end = min(end, l.last)
	}
	first := max(0, end-8)
	if l.vod {
		first, end = 0, l.last
	}
	text := fmt.Sprintf("#EXTM3U\n#EXT-X-TARGETDURATION:%d\n#EXT-X-MEDIA-SEQUENCE:%d\n%s", l.seconds(), first, l.tags[-1])
	for n := first; n < end; n++ {
		text += fmt.Sprintf("%s#EXTINF:%d,\n%d\n", l.tags[n], l.seconds(), n)
	}
	if end == l.last {
		text += "#EXT-X-ENDLIST\n"
	}
	return text
}

// frames is how many a second of each stream has. Each frame has its number in the list for content.
const frames = 10

func (l *list) segment(n int) []byte {
	if l.body != nil {
		return l.body(n)
	}
	start, pid := n*l.seconds(), uint16(0x100)
	if l.clock != nil {
		start = l.clock(n)
	}
	if l.pid != nil {
		pid = uint16(l.pid(n))
	}
	var out bytes.Buffer
	m := astits.NewMuxer(context.Background(), &out)
	var types []astits.StreamType
	if l.video {
		types = append(types, astits.StreamTypeH264Video)
	}
	if l.audio {
		types = append(types, astits.StreamTypeADTS)
	}
	for i, kind := range types {
		must(0, m.AddElementaryStream(astits.PMTElementaryStream{ElementaryPID: pid + uint16(i), StreamType: kind}))
	}
	m.SetPCRPID(pid)
	for f := range frames * l.seconds() {
		for i := range types {
			header := &astits.PESOptionalHeader{MarkerBits: 2, PTSDTSIndicator: astits.PTSDTSIndicatorOnlyPTS,
				PTS: &astits.ClockReference{Base: int64(start*second+f*second/frames) & clockMask}}
			must(m.WriteData(&astits.MuxerData{PID: pid + uint16(i), PES: &astits.PESData{
				Header: &astits.PESHeader{OptionalHeader: header}, Data: []byte(strconv.Itoa(n*frames*l.seconds() + f))}}))
		}
	}
	return out.Bytes()
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func reply(status int, body string) *http.Response {
	return &http.Response{StatusCode: status, Header: http.Header{}, ContentLength: int64(len(body)), Body: io.NopCloser(strings.NewReader(body))}
}

func redirect(to string) *http.Response {
	r := reply(http.StatusFound, "")
	r.Header.Set("Location", to)
	return r
}

func (o *origin) RoundTrip(r *http.Request) (resp *http.Response, err error) {
	if err := r.Context().Err(); err != nil {
		return nil, err
	}
	o.mu.Lock()
	o.requests = append(o.requests, r.URL.String())
	o.mu.Unlock()
	if o.fault != nil {
		resp = o.fault(r)
	}
	if resp == nil {
		resp = o.serve(r.URL.Path)
	}
	if err := r.Context().Err(); err != nil {
		return nil, err
	}
	resp.Request = r
	return resp, nil
}

func (o *origin) serve(name string) *http.Response {
	if text, ok := o.files[name]; ok {
		return reply(http.StatusOK, text)
	}
	l := o.lists[path.Base(path.Dir(name))]
	if l == nil {
		return reply(http.StatusNotFound, "")
	}
	if n, err := strconv.Atoi(path.Base(name)); err == nil {
		return reply(http.StatusOK, string(l.segment(n)))
	}
	return reply(http.StatusOK, l.text(o.passed()))
}

func (o *origin) passed() time.Duration { return time.Since(o.began) }

// count returns how many requests contained a text.
func (o *origin) count(text string) (n int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, r := range o.requests {
		if strings.Contains(r, text) {
			n++
		}
	}
	return n
}

func (o *origin) source(address string) *Source {
	o.began = time.Now()
	return &Source{Client: &http.Client{Transport: o}, Address: must(url.Parse("http://a" + address)), Health: &mpegts.Health{}, Warn: func(err error) {
		o.mu.Lock()
		defer o.mu.Unlock()
		o.warnings = append(o.warnings, err.Error())
	}}
}

// muxed returns an origin with one list of video and audio, /v/list.
func muxed() *origin {
	return &origin{lists: map[string]*list{"v": {video: true, audio: true}}, files: map[string]string{}}
}

// A sink records what it gets.
type sink struct {
	streams [][]mpegts.Stream
	units   []received
	texts   []Rendition
	breaks  []string
	onCue   func(subtitle.Cue)

	mu   sync.Mutex
	cues []string
}

type received struct {
	mpegts.Unit
	stream mpegts.Stream
	at     time.Time
	lists  int // of streams before it
}

func (s *sink) Streams(list []mpegts.Stream) { s.streams = append(s.streams, list) }
func (s *sink) Subtitles(list []Rendition)   { s.texts = list }

func (s *sink) Unit(u *mpegts.Unit) {
	now := s.streams[len(s.streams)-1]
	s.units = append(s.units, received{*u, now[slices.IndexFunc(now, func(x mpegts.Stream) bool { return x.PID == u.PID })], time.Now(), len(s.streams)})
}

func (s *sink) Cue(_ int, c subtitle.Cue) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.cues = append(s.cues, c.Text)
	if s.onCue != nil {
		s.onCue(c)
	}
}

var errEnough = errors.New("the test has seen enough")

// read reads a source for a while. It returns nil if the source was still being read then.
func (s *sink) read(t *testing.T, from *Source, during time.Duration) error {
	ctx, stop := context.WithTimeoutCause(t.Context(), during+time.Millisecond, errEnough)
	defer stop()
	switch err := from.Read(ctx, nil, s); {
	case err == nil:
		return io.EOF
	case !errors.Is(err, errEnough):
		return err
	}
	return nil
}

// spans returns which seconds of a list the sink got, as in "14-20 22-30". name is "video", or the audio's language.
func (s *sink) spans(name string) string {
	var out []string
	from, next := 0, -1
	end := func() {
		if next >= 0 {
			out = append(out, fmt.Sprintf("%g-%g", float64(from)/frames, float64(next)/frames))
		}
	}
	for _, u := range s.units {
		if n, _ := strconv.Atoi(string(u.Data)); u.stream.Coding.IsVideo() == (name == "video") && (name == "video" || u.stream.Language == name) {
			if n != next {
				end()
				from = n
			}
			next = n + 1
		}
	}
	end()
	return strings.Join(out, " ")
}

func same[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: %v, want %v", what, got, want)
	}
}
