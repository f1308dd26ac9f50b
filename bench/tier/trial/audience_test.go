package trial

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"weir/bench"
	"weir/playlist"
)

// An audience polls the playlists of a channel through all lives of a node and
// forgets nothing: what a number, a name, a discontinuity meant once it must
// mean for ever.
type audience struct {
	n       *node
	channel string
	every   time.Duration // between two polls of a playlist

	mu       sync.Mutex
	dice     *rand.Rand
	broken   map[string]int          // by what, the first of each kind in words
	first    map[string]string       // the first case of each kind
	sums     map[string][32]byte     // of every file ever seen whole, by path
	waits    map[int64]time.Duration // of each life: from its start to the first playlist
	versions int                     // of playlists
	files    int                     // fetched whole
	turned   map[string]int          // media that became gaps, by rendition
	slowest  time.Duration           // answer, with its body
	listed   [2]int                  // segments seen listed, as media and as gaps
	newest   map[string]uint64       // number of the newest segment with media, by rendition
	last     map[string]uint64       // number of the last segment or gap listed, by rendition
	opened   map[string]uint64       // number of the newest segment seen by parts before it was whole
	parts    map[string]bool         // seen listed
	uploads  map[string][]period     // of segments by chunks that the origin accepted, by rendition
}

// backBar is within what playlists are there after a start, on a quiet machine.
const backBar = 10 * time.Second

func newAudience(n *node, channel string) *audience {
	return &audience{n: n, channel: channel, every: 80 * time.Millisecond, dice: rand.New(rand.NewPCG(1, 3)),
		broken: map[string]int{}, first: map[string]string{}, sums: map[string][32]byte{}, waits: map[int64]time.Duration{},
		turned: map[string]int{}, newest: map[string]uint64{}, opened: map[string]uint64{}, parts: map[string]bool{},
		uploads: map[string][]period{}, last: map[string]uint64{}}
}

// roll returns a number below n.
func (a *audience) roll(n int) int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.dice.IntN(n)
}

// meets notes that a playlist was read in a life.
func (a *audience) meets(life int64) {
	age := a.n.age()
	a.mu.Lock()
	defer a.mu.Unlock()
	if _, ok := a.waits[life]; !ok {
		a.waits[life] = age
	}
}

// met reports whether a playlist was read in the present life, and at least so many parts in all lives.
func (a *audience) met(parts int) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	_, ok := a.waits[a.n.life.Load()]
	return ok && len(a.parts) >= parts
}

// say notes what was broken, by the words before the colon, and the first time of each keeps
// the proof.
func (a *audience) say(format string, args ...any) { a.prove("", fmt.Sprintf(format, args...)) }

func (a *audience) prove(proof, what string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	kind, _, _ := strings.Cut(what, ":")
	a.broken[kind]++
	if a.broken[kind] > 1 {
		return
	}
	a.first[kind] = what
	if proof != "" && os.MkdirAll("artefacts", 0o755) == nil {
		name := strings.Map(func(r rune) rune {
			if r == ' ' || r == ',' {
				return '-'
			}
			return r
		}, kind)
		_ = os.WriteFile("artefacts/"+a.n.Name()+"-"+name+".txt", []byte(what+"\n"+proof), 0o644)
	}
}

// full reports whether a playlist is long enough to have dropped segments. Only then can a viewer have missed some.
func full(m *playlist.Media) bool {
	var total time.Duration
	for i := range m.Segments {
		total += m.Segments[i].Duration
	}
	return total >= 3*time.Duration(m.TargetDuration)*time.Second
}

// watch polls the media playlist of a rendition until ctx is done.
func (a *audience) watch(ctx context.Context, rendition string) {
	base := a.n.view + "/live/" + a.channel + "/" + rendition + "/"
	rules := &bench.Rulebook{Strict: true, Remember: 1 << 40}
	var life int64 // in which the last playlist was read
	var text string
	var heard uint64 // the number behind the newest
	for ctx.Err() == nil {
		began, now := time.Now(), a.n.life.Load()
		status, _, body, err := a.n.get(base + "index.m3u8")
		switch {
		case now%2 == 0 || a.n.life.Load() != now: // it was killed meanwhile, or is
		case err != nil || status != http.StatusOK:
			if life == now { // a life that has served a playlist owes it to every request
				a.say("no playlist: %s, %v after a start: %d %v", rendition, a.n.age().Round(time.Millisecond), status, err)
			}
		default:
			m, err := playlist.ParseMedia(body)
			if err != nil {
				a.say("garbage: %s: %v", rendition, err)
				break
			}
			if !a.accepts(now, rendition, m) {
				break
			}
			fresh := now != life
			if fresh {
				a.meets(now)
			}
			// After a restart the origin may publish more than a window of gaps at once. It lists all of
			// that until the next segment, which can come before the next poll.
			rules.Strict = !full(m) || fresh && !m.Segments[0].Gap
			if string(body) != text || fresh {
				was := rules.Turned
				for _, broken := range rules.Check(m) {
					a.prove("\nwas, in life "+fmt.Sprint(life/2+1)+":\n"+text+"\nis:\n"+string(body), fmt.Sprintf("%s (%s, life %d)", broken, rendition, now/2+1))
				}
				a.mu.Lock()
				a.versions++
				a.turned[rendition] += rules.Turned - was
				for i := range m.Segments {
					switch s := &m.Segments[i]; {
					case m.MediaSequence+uint64(i) < heard:
					case s.Gap:
						a.listed[1]++
					default:
						a.listed[0]++
						a.newest[rendition] = m.MediaSequence + uint64(i)
					}
				}
				heard = m.MediaSequence + uint64(len(m.Segments))
				a.mu.Unlock()
			}
			life, text = now, string(body)
			a.read(base, m, now, fresh)
		}
		select {
		case <-ctx.Done():
		case <-time.After(time.Until(began.Add(a.every))):
		}
	}
}

// read fetches what is listed and was not seen yet, something that was, and after a start all.
func (a *audience) read(base string, m *playlist.Media, life int64, all bool) {
	again := a.roll(max(1, len(m.Segments)))
	sections := map[string]bool{}
	for i := range m.Segments {
		s := &m.Segments[i]
		if s.Gap {
			continue
		}
		if s.Map != nil && !sections[s.Map.URI] {
			sections[s.Map.URI] = true
			a.fetch(base+s.Map.URI, life, all || i == again)
		}
		a.fetch(base+s.URI, life, all || i == again)
	}
}

// fetch holds a file to what it was.
func (a *audience) fetch(target string, life int64, again bool) {
	a.mu.Lock()
	_, known := a.sums[target]
	a.mu.Unlock()
	if known && !again {
		return
	}
	asked := time.Now()
	status, header, body, err := a.n.get(target)
	a.mu.Lock()
	a.slowest = max(a.slowest, time.Since(asked))
	a.mu.Unlock()
	if a.n.life.Load() != life {
		return // killed meanwhile
	}
	switch {
	case err != nil:
		a.say("media cut: %s: %v", target, err)
	case status != http.StatusOK && known:
		a.say("media gone: %s was there, is listed without a gap, and is %d", target, status)
	case status != http.StatusOK:
		a.say("media missing: %s is listed without a gap, and is %d", target, status)
	case header.Get("Content-Length") != strconv.Itoa(len(body)) || len(body) == 0:
		a.say("media short: %s: %d bytes of %s", target, len(body), header.Get("Content-Length"))
	default:
		a.holds(target, body)
	}
}

// holds holds a file that was had whole to what it was.
func (a *audience) holds(target string, body []byte) {
	sum := sha256.Sum256(body)
	a.mu.Lock()
	was, known := a.sums[target]
	a.sums[target] = sum
	a.files++
	a.mu.Unlock()
	if known && was != sum {
		a.say("other bytes: %s has others than it had", target)
	}
}

// report is what was seen, in lines.
func (a *audience) report() string {
	a.mu.Lock()
	defer a.mu.Unlock()
	waits := slices.Sorted(maps.Values(a.waits))
	var b strings.Builder
	fmt.Fprintf(&b, "%d playlists in %d lives, %d files fetched whole, %d different, the slowest in %v\n", a.versions, len(waits), a.files, len(a.sums), a.slowest.Round(time.Millisecond))
	if n := len(waits); n > 0 {
		fmt.Fprintf(&b, "first playlist after a start: p50 %v, p99 %v, max %v\n", waits[n/2].Round(time.Millisecond),
			waits[n*99/100].Round(time.Millisecond), waits[n-1].Round(time.Millisecond))
	}
	if len(a.parts) > 0 {
		fmt.Fprintf(&b, "%d parts were listed\n", len(a.parts))
	}
	fmt.Fprintf(&b, "%d segments came as media and %d as gaps; media that became gaps, since they were not durable: %v\n", a.listed[0], a.listed[1], a.turned)
	total := 0
	for _, kind := range slices.Sorted(maps.Keys(a.broken)) {
		total += a.broken[kind]
		fmt.Fprintf(&b, "VIOLATION x%d: %s\n", a.broken[kind], a.first[kind])
	}
	fmt.Fprintf(&b, "violations: %d", total)
	return b.String()
}

// at returns the number of the newest segment with media.
func (a *audience) at(rendition string) uint64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.newest[rendition]
}

// sawNumbersBreak reports whether a sequence number was skipped, taken back or given another meaning.
func (a *audience) sawNumbersBreak() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.ContainsFunc([]string{"P4", "P5", "P6, P7, P20", "LL-03", "LL-28"}, func(kind string) bool { return a.broken[kind] > 0 })
}

func (a *audience) violations() (n int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, k := range a.broken {
		n += k
	}
	return n
}
