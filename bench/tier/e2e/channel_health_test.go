package e2e

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weir/bench/fixture/testport"
	"weir/bench/tier"
	"weir/internal/format/mpegts/damagetest"
	"weir/internal/protocol/api"
)

// A UDP feed, an RTP feed and an SRT publisher lose datagrams. weir channel show, the API and the metrics have the
// counts that the sender has, and none for the slate.
func TestTheLossesOfInputsAreCounted(t *testing.T) {
	story(t, tier.Encoder)
	tier.Need(t, "ffmpeg")
	port := testport.Loopback(t, 4)
	udp, srt, rtp := port(), port(), port()
	h := site{ingest: fmt.Sprintf(", srt: {listen: %s}", srt), origin: fmt.Sprintf(`
channels:
  defaults: {stall: 1m}
  udp: {input: [udp://%s, slate], standby: true}
  rtp: {input: rtp://%s}
`, udp, rtp)}.build(t)
	feed := damagetest.Loop(damagetest.Clapper{}.Clip(t))
	var lossy, late atomic.Bool
	// The network loses every twentieth datagram, ten times.
	losing := func() func() bool {
		n := 0
		return func() bool {
			if lossy.Load() {
				n++
			}
			return n%20 == 1 && n < 200
		}
	}

	var lost, gaps atomic.Int64
	loses, inGap, done := losing(), map[uint16]bool{}, atomic.Int64{}
	sendByUDP(t, udp, feed, func(to io.Writer, datagram []byte) {
		gone := loses()
		for p := range slices.Chunk(datagram, 188) {
			if p[3]&0x10 == 0 || pidOf(p) == 0x11 { // it has no counter of its own, or is the SDT, which weir does not read
				continue
			}
			if gone {
				lost.Add(1)
			}
			if gone && !inGap[pidOf(p)] {
				gaps.Add(1)
			}
			inGap[pidOf(p)] = gone
		}
		if gone {
			done.Add(1)
		} else {
			_, _ = to.Write(datagram)
		}
	})
	var held []byte
	losesRTP, sequence := losing(), uint16(65000)
	sendByUDP(t, rtp, feed, func(to io.Writer, datagram []byte) {
		sequence++
		p := append([]byte{0x80, 33, byte(sequence >> 8), byte(sequence), 0, 0, 0, 0, 0, 0, 0, 1}, datagram...)
		if losesRTP() {
			held = p
			return
		}
		_, _ = to.Write(p)
		if late.Load() && held != nil {
			_, _ = to.Write(held)
			held = nil
		}
	})
	losesSRT, fate, last := losing(), map[uint32]bool{}, []byte(nil)
	film(t, "red", "mpegts", "srt://"+relayUDP(t, srt, func(to io.Writer, p []byte) {
		if number := binary.BigEndian.Uint32(p); number>>31 == 0 { // a data packet, which is lost also when it is sent again
			if _, known := fate[number]; !known {
				fate[number] = losesSRT()
			}
			if fate[number] {
				last = slices.Clone(p)
				return
			}
		}
		_, _ = to.Write(p)
		if late.Load() && last != nil {
			_, _ = to.Write(last)
			last = nil
		}
	})+"?streamid=srt?key="+publishKey)

	for _, name := range []string{"udp", "rtp", "srt"} {
		h.awaitInput(name, "a bit rate and a jitter", func(in api.Input) bool {
			return in.State == "on_air" && in.Health != nil && in.Health.Rate > 0 && in.Health.PCRJitter > 0
		})
	}
	show := func(want string) {
		t.Helper()
		if said := h.weir("channel", "show", "udp", "--admin", h.admin["origin"]); !regexp.MustCompile(want).MatchString(said) {
			t.Errorf("no %q in\n%s", want, said)
		}
	}
	show(`\nhealth +udp://\S+: \d+ kbit/s, PCR jitter \S+, no errors\ntrack +udp://\S+: video: .* published as 36p\n`)

	lossy.Store(true)
	got := h.awaitInput("udp", "the sender's counts", func(in api.Input) bool {
		return done.Load() == 10 && in.Health.LostPackets == lost.Load() && in.Health.Errors["continuity"] == gaps.Load() && in.Health.SilenceAdded > 0
	})
	t.Logf("%d packets lost in %d gaps: %+v", lost.Load(), gaps.Load(), got.Health)
	show(fmt.Sprintf(`PCR jitter \S+\n +TR 101 290 +.*Continuity_count_error %d\b.*\n +packets +received \d+, lost %d\n +repairs +silence added \d`, gaps.Load(), lost.Load()))
	h.awaitInput("rtp", "ten lost datagrams", func(in api.Input) bool { return in.Health.LostDatagrams == 10 && in.Health.LateDatagrams == 0 })
	h.awaitInput("srt", "ten lost datagrams", func(in api.Input) bool { return in.Health.LostDatagrams >= 10 }) // a busy machine adds its own
	late.Store(true)
	for _, name := range []string{"rtp", "srt"} {
		t.Logf("%s: %+v", name, h.awaitInput(name, "a late datagram", func(in api.Input) bool { return in.Health.LateDatagrams > 0 }).Health)
	}

	for series, want := range map[string]int64{
		`errors_total{channel="udp",indicator="continuity",input="1"}`: gaps.Load(), `lost_packets_total{channel="udp",input="1"}`: lost.Load(),
		`missed_datagrams_total{channel="rtp",input="1",reason="lost"}`: 10, `missed_datagrams_total{channel="rtp",input="1",reason="late"}`: 1,
	} {
		if n := h.metric("origin", "weir_encoder_input_"+series); n != float64(want) {
			t.Errorf("%s is %v, want %d", series, n, want)
		}
	}
	for _, series := range []string{`bits_per_second{channel="udp"`, `pcr_jitter_seconds{channel="udp"`, `repaired_seconds_total{channel="udp",input="1",kind="silence"}`} {
		if h.metric("origin", "weir_encoder_input_"+series) <= 0 {
			t.Errorf("no %s", series)
		}
	}
	if page, err := h.get(h.admin["origin"] + "/metrics"); err != nil || strings.Contains(page, `input="2"`) {
		t.Errorf("the slate is measured, or: %v", err)
	}
}

// Inputs that cannot be played come by UDP and by HTTP. The log names channel, input and cause once, although weir tries
// again. The channels beside them are untouched, also a restream whose tables come only every 6 s.
func TestABadInputIsNamedInOneLine(t *testing.T) {
	story(t, tier.Encoder)
	tier.Need(t, "ffmpeg")
	good := damagetest.Loop(damagetest.Clapper{}.Clip(t))
	edit := func(change func(at time.Duration, p []byte)) damagetest.Feed {
		return func(yield func(time.Duration, []byte) bool) {
			good(func(at time.Duration, datagram []byte) bool {
				for p := range slices.Chunk(datagram, 188) {
					change(at, p)
				}
				return yield(at, datagram)
			})
		}
	}
	const pat, pmt, video = 0, 0x1000, 0x100
	without := func(during func(time.Duration) bool, pids ...uint16) damagetest.Feed {
		return edit(func(at time.Duration, p []byte) {
			if during(at) && slices.Contains(pids, pidOf(p)) {
				p[1], p[2] = 0x1f, 0xff // a null packet
			}
		})
	}
	always := func(time.Duration) bool { return true }
	garbage := func(text string) damagetest.Feed {
		return edit(func(_ time.Duration, p []byte) { copy(p, strings.Repeat(text, 188)) })
	}
	scrambled := edit(func(_ time.Duration, p []byte) {
		if pidOf(p) == video {
			p[3] |= 0x80
		}
	})
	cases := []struct {
		name, by, query string
		feed            damagetest.Feed
		cause           string // "": it plays
	}{
		{"good", "udp http", "", good, ""},
		{"sparse", "http", "", without(func(at time.Duration) bool { return at%(6*time.Second) < 5*time.Second }, pat, pmt), ""},
		{"garbage", "udp http", "", garbage("garbage"), "sends no MPEG-TS"},
		{"like-rtp", "udp", "", garbage("\x80\x60 is no video"), "sends no MPEG-TS"},
		{"scrambled", "udp http", "", scrambled, "programme 1 is scrambled"},
		{"absent", "udp", "?program=77", good, "programme 77 is not in the multiplex, which has [1]"},
		{"no-pat", "udp http", "", without(always, pat), "(PAT)"},
		{"no-pmt", "udp http", "", without(always, pmt), "(PMT)"},
		{"no-video", "udp http", "", without(always, video), "no key frame"},
	}
	port, inputs, config := testport.Loopback(t, len(cases)), map[string]string{}, "channels:\n  defaults: {stall: 1m}\n"
	for _, c := range cases {
		for by := range strings.FieldsSeq(c.by) {
			name := c.name + "-" + by
			if by == "http" {
				inputs[name] = sendByHTTP(t, c.feed).URL
			} else {
				address := port()
				inputs[name] = "udp://" + address + c.query
				sendByUDP(t, address, c.feed, func(to io.Writer, p []byte) { _, _ = to.Write(p) })
			}
			config += fmt.Sprintf("  %s: {input: %q}\n", name, inputs[name])
		}
	}
	h := site{origin: config}.build(t)
	for _, c := range slices.Backward(cases) { // those that play are judged last
		for by := range strings.FieldsSeq(c.by) {
			name := c.name + "-" + by
			in := h.awaitInput(name, "two failures, or frames", func(in api.Input) bool { return in.Restarts > 1 || in.State == "on_air" })
			var lines []string
			for line := range strings.Lines(h.nodes["origin"].tail(4 << 20)) {
				if strings.Contains(line, " channel="+name+" ") && !strings.Contains(line, "suppressed=") && (c.cause != "" || !strings.Contains(line, "level=INFO")) {
					lines = append(lines, line)
				}
			}
			if c.cause != "" && (len(lines) != 1 || !strings.Contains(lines[0], inputs[name]) || !strings.Contains(lines[0], c.cause)) {
				t.Errorf("%s: want one line with %q: %q", name, c.cause, lines)
			}
			if c.cause == "" && (lines != nil || in.Restarts > 0 || in.Health.Errors["pat"]+in.Health.Errors["pmt"] > 0) {
				t.Errorf("%s: %+v, %+v, %q", name, in, in.Health, lines)
			}
		}
	}
}

// One input stalls and returns, one's server fails, one turns black, and a file ends. The log says so at each change.
func TestTheLogSaysWhyAChannelChangesInputs(t *testing.T) {
	story(t, tier.Encoder)
	tier.Need(t, "ffmpeg")
	port := testport.Loopback(t, 3)
	stalling, dark, backup := port(), port(), port()
	feed := damagetest.Loop(damagetest.Clapper{}.Clip(t))
	var stalled atomic.Bool
	sendByUDP(t, backup, feed, func(to io.Writer, p []byte) { _, _ = to.Write(p) })
	sendByUDP(t, stalling, feed, func(to io.Writer, p []byte) {
		if !stalled.Load() {
			_, _ = to.Write(p)
		}
	})
	server, camera := sendByHTTP(t, feed), film(t, "blue", "mpegts", "udp://"+dark+"?pkt_size=1316")
	h := site{origin: fmt.Sprintf(`
channels:
  defaults: {stall: 1m, return_after: 1s, standby: true}
  stalls: {input: [udp://%s, &backup udp://%s], stall: 4s}
  fails: {input: [%s, *backup]}
  dark: {input: [udp://%s, *backup], black: 2s}
  file: {input: [%s, *backup]}
`, stalling, backup, server.URL, dark, reel(t, "red"))}.build(t)
	says := func(channel, reason string) {
		t.Helper()
		line := regexp.MustCompile(`msg="input is on air" channel=` + channel + ` reason="` + reason + `"`)
		h.eventually(20*time.Second, line.String(), func() error {
			if log := h.nodes["origin"].tail(4 << 20); !line.MatchString(log) {
				return fmt.Errorf("it is not in\n%s", log)
			}
			return nil
		})
	}
	for _, name := range []string{"stalls", "fails", "dark"} {
		h.awaitInput(name, "the first input on air", func(in api.Input) bool { return in.State == "on_air" })
	}
	stalled.Store(true)
	_ = server.Listener.Close()
	server.CloseClientConnections()
	camera.cover(true)
	says("stalls", `it replaces udp://`+stalling+`: it has sent no frame for 4s \(stall\)`)
	stalled.Store(false)
	says("stalls", "it is preferred, and healthy again")
	says("fails", "it replaces "+server.URL+`: .*(EOF|refused|its stream has ended)`)
	says("dark", "it replaces udp://"+dark+": it is black")
	says("file", `it replaces \S+red.mp4: it was played to its end`)
}

// awaitInput waits until the API says something of a channel's first input, and returns that.
func (h *house) awaitInput(channel, what string, holds func(api.Input) bool) api.Input {
	h.t.Helper()
	var c api.Channel
	h.eventually(40*time.Second, channel+": "+what, func() error {
		c = api.Channel{}
		text, err := h.get(h.admin["origin"] + api.ChannelsPath + "/" + channel)
		if err != nil || json.Unmarshal([]byte(text), &c) != nil || c.Encoder == nil || !holds(c.Encoder.Inputs[0]) {
			return fmt.Errorf("%s, %v", text, err)
		}
		return nil
	})
	return c.Encoder.Inputs[0]
}

func pidOf(packet []byte) uint16 { return binary.BigEndian.Uint16(packet[1:]) & 0x1fff }

// A lossyPath passes a datagram on, or does not.
type lossyPath func(to io.Writer, datagram []byte)

type writerFunc func([]byte)

func (f writerFunc) Write(p []byte) (int, error) { f(p); return len(p), nil }

func dialUDP(t *testing.T, address string) net.Conn {
	t.Helper()
	conn, err := net.Dial("udp", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return conn
}

// sendByUDP sends a feed through a network until the test ends.
func sendByUDP(t *testing.T, address string, feed damagetest.Feed, through lossyPath) {
	conn := dialUDP(t, address)
	var sending sync.WaitGroup
	sending.Go(func() { feed.Send(t.Context(), writerFunc(func(p []byte) { through(conn, p) })) })
	t.Cleanup(sending.Wait)
}

// sendByHTTP starts a server that sends each client a feed from its beginning.
func sendByHTTP(t *testing.T, feed damagetest.Feed) *httptest.Server {
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		feed.Send(r.Context(), writerFunc(func(p []byte) {
			_, _ = w.Write(p)
			w.(http.Flusher).Flush()
		}))
	}))
	server.Config.BaseContext = func(net.Listener) context.Context { return t.Context() }
	server.Start()
	t.Cleanup(server.Close)
	return server
}

// relayUDP returns an address at which one caller reaches a server through a network. The answers return unharmed.
func relayUDP(t *testing.T, server string, through lossyPath) string {
	back := dialUDP(t, server)
	front, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { front.Close() })
	go func() {
		for p, first := make([]byte, 1500), true; ; first = false {
			n, caller, err := front.ReadFrom(p)
			if err != nil {
				return
			}
			if first {
				go func() { _, _ = io.Copy(writerFunc(func(p []byte) { _, _ = front.WriteTo(p, caller) }), back) }()
			}
			through(back, p[:n])
		}
	}()
	return front.LocalAddr().String()
}
