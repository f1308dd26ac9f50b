package origin

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"weir/origin/internal/channel/packager"
	"weir/origin/internal/storage/dvr"
	"weir/origin/internal/storage/recording"
	"weir/playlist"
)

// pushSegments pushes segments from one number to before another, in real time.
func (m *machine) pushSegments(from, to int) {
	for i := from; i < to; i++ {
		m.put(fmt.Sprintf("hi/s%d.ts", i), fmt.Sprint("s", i))
		m.put("hi/index.m3u8", window("s", i+1))
		time.Sleep(2 * time.Second)
	}
}

// epochsListed returns the epoch and the content of the first n segments of a playlist, with "own" for the channel's epoch.
func (m *machine) epochsListed(dir string, n int) string {
	m.Helper()
	a := m.get(dir + "index.m3u8")
	p, err := playlist.ParseMedia([]byte(a.body))
	if err != nil || len(p.Segments) < n {
		m.Fatalf("%s: %d %s: %v", dir, a.status, a.body, err)
	}
	var out []string
	for _, s := range p.Segments[:n] {
		name, media := strings.TrimPrefix(s.URI, "../../hi/"), dir
		if name != s.URI {
			media = "/live/c/hi/"
		}
		epoch, rest, _ := strings.Cut(name, "-")
		got := m.get(media + name)
		if s.Gap {
			got.body = "-"
		}
		if other := m.get(media + "other-" + rest); other.status != 404 || s.Gap != (got.status == 404) {
			m.Errorf("%s is %d, and %d under another epoch", name, got.status, other.status)
		}
		out = append(out, strings.Replace(epoch, locked(m.o.channel("c"), (*packager.Publication).Status).Epoch, "own", 1)+":"+got.body)
	}
	return strings.Join(out, " ")
}

// A channel changes its epoch while it runs. Each segment keeps its name: live, in the DVR, after a restart and in an asset.
func TestSegmentsOfSeveralEpochs(t *testing.T) {
	onDisk(t, 1, Options{Defaults: Channel{Window: 12 * time.Second, DVR: time.Hour}}, func(m *machine) {
		past := "/live/c/@" + time.Now().UTC().Format(playlist.SpanTime) + "/hi/"
		m.pushSegments(0, 2)
		c := m.o.channel("c")
		c.mu.Lock()
		m.o.env.NewEpoch = func(time.Time) string { return "next" }
		c.pub.Share(nil)
		c.pub.RenewEpoch(time.Now())
		c.mu.Unlock()
		m.pushSegments(2, 4)
		const want = "own:s0 own:s1 next:s2 next:s3"
		m.is("live", m.epochsListed("/live/c/hi/", 4), want)
		for _, dir := range []string{"/live/c/hi/", past} {
			a := m.get(dir + "index.m3u8")
			m.is("the publishing of "+dir, a.header.Joined("Weir-Publishing"), "next")
		}
		m.halt()
		m.again()
		m.is("live after a restart", m.epochsListed("/live/c/hi/", 4), want)
		m.pushSegments(4, 20)
		m.kill()
		past = "/live/c/@" + locked(m.o.channel("c"), (*packager.Publication).Status).Since.UTC().Add(-2*time.Second).Format(playlist.SpanTime) + "/hi/"
		m.is("DVR", m.epochsListed(past, 4), want)
		if _, err := m.o.MakeAsset(m.Context(), AssetRequest{Asset: "a", Channel: "c"}); err != nil {
			t.Fatal(err)
		}
		m.is("asset", m.epochsListed("/vod/a/hi/", 4), want)
	})
}

// Numbers are recorded again minutes later, so in another log file. An asset has the later records, and so has a restart.
func TestAssetHasTheLaterRecordOfANumber(t *testing.T) {
	f := func(epoch, media, want string) {
		t.Helper()
		onDisk(t, 1, Options{Defaults: Channel{Window: 12 * time.Second, DVR: 10 * time.Minute}}, func(m *machine) {
			end := time.Now().Add(10 * time.Second)
			m.pushSegments(0, 100)
			c := m.o.channel("c")
			c.mu.Lock()
			r := c.pub.Renditions()[0]
			first, _ := r.View.Index.First()
			var later []dvr.Stored
			for s, ok := r.View.Index.From(first + 1); ok; s, ok = r.View.Index.From(s.Number + 1) {
				later = append(later, s)
			}
			r.View.Index.Truncate(first + 1)
			s := &later[0]
			s.Epoch, s.Gap, s.Body.File = strings.Replace(epoch, "own", s.Epoch, 1), media == "", 0
			x := recording.Segment{Rendition: r.Name, Number: s.Number, Date: s.Date, Duration: s.Duration, State: recording.SegmentState{Timeline: s.Timeline, Epoch: s.Epoch, Ext: s.Ext}}
			if !s.Gap {
				x.Media = m.slab.NewBuffer([]byte(media))
			}
			for _, s := range later {
				r.View.Index.Add(&s.Segment, s.Body, s.Until)
			}
			c.recorder.Put([]recording.Segment{x}, r.Snapshot(c.pub.Renditions().Stored()[0].Numbers.Durable), true)
			c.mu.Unlock()
			time.Sleep(2 * time.Second)
			for _, name := range []string{"before", "after"} {
				if _, err := m.o.MakeAsset(m.Context(), AssetRequest{Asset: name, Channel: "c", End: end}); err != nil {
					t.Fatal(err)
				}
				m.is("asset made "+name+" a restart", m.epochsListed("/vod/"+name+"/hi/", 3), want)
				m.cut()
			}
		})
	}
	f("next", "again", "own:s0 next:again own:s2")
	f("own", "", "own:s0 own:- own:s2")
}

// locked queries a channel's publication under its lock.
func locked[T any](c *channel, query func(*packager.Publication) T) T {
	c.mu.Lock()
	defer c.mu.Unlock()
	return query(c.pub)
}
