package origin

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench"
	"weir/bench/tier"
	"weir/internal/transport/web"
)

// push uploads a file to a channel, which may be refused.
func (e *evening) push(channel int, file, body string) {
	e.Helper()
	_, err := e.send("PUT", fmt.Sprintf("/ingest/c%d%s/%s", channel, e.encoder, file), strings.NewReader(body))
	if err != nil && web.ReasonOf(err) != "channel_refused" {
		e.Fatal(err)
	}
}

// Nothing is known of channels whose first uploads are under way together. Those that are complete first go on air,
// and the others publish nothing. Segments that are a little larger than the first take no channel off the air.
func TestChannelsAreRefusedBeforeTheyPublish(t *testing.T) {
	for _, encoder := range []string{"", "@a"} {
		underClock(t, Options{Memory: 82 * eveningSegment}, func(r *rig) {
			e := &evening{rig: r, encoder: encoder, extra: eveningSegment / 8}
			for c := 7; c >= 0; c-- {
				e.push(c, "x0.ts", string(make([]byte, eveningSegment)))
				e.taken[c] = "+"
			}
			for c := range 8 {
				e.push(c, "index.m3u8", window("x", 1))
			}
			if a := r.get("/live/c4/main/index.m3u8"); a.status != 503 {
				t.Errorf("a channel that does not fit: %d %s", a.status, a.body)
			}
			if encoder == "" && r.get("/live/c3/main/index.m3u8").status != 200 {
				t.Error("a channel that fits has to wait")
			}
			time.Sleep(2 * time.Second)
			if used := r.o.inUse(); used >= 5*eveningSegment {
				t.Errorf("refused channels keep their segments: %d bytes are in use", used)
			}
			e.play(1, 0, 8)
			e.extra = 0
			e.play(8, 0, 8)
			e.went(0, 4, "+")
			e.went(4, 8, "+-")
			if n := r.metric("weir_origin_segments_total"); n != 4*10 {
				t.Errorf("%v segments were published", n)
			}
		})
	}
}

// A small rendition that comes first does not let viewers into a channel whose large one has no room.
func TestAChannelIsAdmittedWithAllItsRenditions(t *testing.T) {
	const both = "#EXTM3U\n#EXT-X-STREAM-INF:BANDWIDTH=1\na.m3u8\n#EXT-X-STREAM-INF:BANDWIDTH=2\nv.m3u8\n"
	underClock(t, Options{Memory: 90 * eveningSegment}, func(r *rig) {
		e := &evening{rig: r}
		for c := 7; c >= 0; c-- {
			e.push(c, "master.m3u8", both)
			e.push(c, "a0.ts", "small")
			e.push(c, "a.m3u8", window("a", 1))
		}
		time.Sleep(1500 * time.Millisecond)
		var got []int
		for c := range 8 {
			e.push(c, "v0.ts", string(make([]byte, eveningSegment)))
			e.push(c, "v.m3u8", window("v", 1))
			got = append(got, r.get(fmt.Sprintf("/live/c%d/index.m3u8", c)).status)
		}
		r.is("viewers receive", fmt.Sprint(got), "[200 200 200 200 503 503 503 503]")
	})
}

// A refused channel returns with the first segment that is taken, at once and without gaps. FFmpeg pushes its playlists
// in the meantime, and weir's encoder does not.
func TestRefusedChannelReturnsWithItsNextSegment(t *testing.T) {
	tier.Long(t)
	f := func(channel string, before, lost int, lists bool) {
		underClock(t, Options{}, func(r *rig) {
			away := false
			to := web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
				if away && !(lists && strings.HasSuffix(req.Path, ".m3u8")) {
					return web.NewResponse(200, nil), nil
				}
				return r.o.Ingest().Serve(ctx, req)
			})
			feed, err := bench.NewFeed(bench.FeedOptions{Ingest: to, Channel: channel})
			if err != nil {
				r.Fatal(err)
			}
			play := func(n int) {
				for range n {
					time.Sleep(2 * time.Second)
					if err := feed.Step(r.Context()); err != nil {
						r.Fatal(err)
					}
				}
			}
			play(before)
			r.o.memory.Refuse(&r.o.channel("c").memory.Ticket, time.Now())
			away = true
			play(lost)
			away = false
			for want := 1; want <= 3; want++ {
				play(1)
				time.Sleep(100 * time.Millisecond)
				synctest.Wait()
				for name := range r.o.channel("c").pub.View.Renditions() {
					a := r.get("/live/c/" + name + "/index.m3u8")
					if strings.Count(a.body, "#EXTINF") != want || strings.Contains(a.body, "GAP") {
						r.Errorf("%s, %d+%d, playlists %v: segment %d: %s", channel, before, lost, lists, want, a.body)
						return
					}
				}
			}
			if n := r.metric("weir_origin_gaps_total"); n > 0 || r.get("/live/c/index.m3u8").status != 200 {
				r.Errorf("%s: %v gaps\n%s", channel, n, r.log)
			}
		})
	}
	for _, channel := range []string{"c", "c@a"} {
		for _, lists := range []bool{true, false} {
			f(channel, 2, 5, lists)
			f(channel, 8, 9, lists)
			f(channel, 8, 25, lists)
		}
	}
}

// A channel may be refused when only its audio has published. Its video must not return on the timeline that the audio
// has left, or viewers meet a discontinuity and a hole in their first seconds.
func TestRenditionsOfARefusedChannelReturnOnOneTimeline(t *testing.T) {
	underClock(t, Options{}, func(r *rig) {
		pushers := map[string]*chunker{"late": r.chunker("late", "lo"), "early": r.chunker("early", "lo")}
		for _, p := range pushers {
			p.init()
		}
		for i := range 16 {
			time.Sleep(2 * time.Second)
			for _, name := range []string{"late", "early"} {
				p := pushers[name]
				segment := p.src.MP4(time.Duration(i)*2*time.Second, int(2*time.Second/bench.Unit))
				if i >= 12 || i == 0 && name == "early" {
					r.put(p.path(i), string(segment))
					r.put(name+".m3u8", list(i, "map="+p.mapPath(), p.path(i)))
				}
			}
			if i == 0 {
				r.o.memory.Refuse(&r.o.channel("c").memory.Ticket, time.Now())
			}
		}
		late, early := r.media("late"), r.media("early")
		if len(late.Segments) != 4 || late.DiscontinuitySequence != early.DiscontinuitySequence {
			t.Errorf("%s\n%s", r.get("/live/c/late/index.m3u8").body, r.get("/live/c/early/index.m3u8").body)
		}
		if n := r.metric("weir_origin_discontinuities_total"); n > 0 {
			t.Errorf("%v discontinuities", n)
		}
	})
}

// restart gives a channel settings that need no more memory, and waits until they are in force.
func (e *evening) restart(channel string) {
	e.Helper()
	err := e.o.ConfigureChannel(channel, &Channel{Retention: 50 * time.Second})
	if err != nil {
		e.Fatal(err)
	}
	e.o.Reconfigure(channel)
	e.o.viewed(e.Context(), channel)
	synctest.Wait()
	e.logged("channel restarts")
}

// New settings do not cost a channel its room, although a refused channel uploads first. Nor do they make it the
// youngest, which is the first to go when the disk fails.
func TestReconfiguredChannelKeepsItsRoom(t *testing.T) {
	tier.LongIfRaced(t)
	f := func(e *evening, fit int) {
		t.Helper()
		e.play(2, 0, fit)
		e.play(6, 0, fit+1)
		e.restart("c0")
		e.pushNext(fit, fit+1)
		e.play(4, 0, fit+1)
		e.went(0, fit, "+")
		e.went(fit, fit+1, "-")
	}
	for _, encoder := range []string{"", "@a"} {
		underClock(t, Options{Memory: 90 * eveningSegment}, func(r *rig) { f(&evening{rig: r, encoder: encoder}, 4) })
		onDisk(t, 1, Options{Memory: 42 * eveningSegment}, func(m *machine) {
			e := &evening{rig: m.rig, encoder: encoder}
			f(e, 9)
			m.disk.Full(0)
			e.play(8, 0, 9)
			e.went(0, 1, "+")
			e.went(8, 9, "+-")
		})
	}
}

// The room of a channel that does not come back after new settings goes to one that waits.
func TestRoomOfAReconfiguredChannelExpires(t *testing.T) {
	tier.LongIfRaced(t)
	underClock(t, Options{Memory: 90 * eveningSegment}, func(r *rig) {
		e := &evening{rig: r}
		e.play(2, 0, 4)
		e.restart("c0")
		e.play(20, 1, 5)
		e.went(1, 4, "+")
		e.went(4, 5, "-+")
	})
}

// After a restart of the origin, the channels that were on air have their room before a refused one uploads.
func TestRestoredChannelsKeepTheirRoom(t *testing.T) {
	tier.LongIfRaced(t)
	for _, encoder := range []string{"", "@a"} {
		onDisk(t, 1, Options{Memory: 42 * eveningSegment}, func(m *machine) {
			e := &evening{rig: m.rig, encoder: encoder}
			e.play(2, 0, 9)
			e.play(2, 0, 12)
			m.halt()
			m.again()
			e.rig = m.rig
			e.pushNext(9, 12)
			e.play(4, 0, 12)
			e.went(0, 9, "+")
			e.went(9, 12, "-")
		})
	}
}
