package apps

import (
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"html"
	"io"
	"math/rand/v2"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
	_ "time/tzdata" // for a zone with summer time

	"github.com/prometheus/client_golang/prometheus/testutil"

	"weir/bench/tier"
	"weir/internal/protocol/lineup"
	"weir/internal/transport/web"
)

// filtered is the EPG of a viewer, made line by line.
func filtered(epg string, v *Viewer, l *lineup.Lineup, zone *time.Location) string {
	owner, clock := regexp.MustCompile(` (?:id|channel)="(.*?)"`), regexp.MustCompile(`^\d{14} \+0000$`)
	var b strings.Builder
	for line := range strings.Lines(epg) {
		m := owner.FindStringSubmatch(line)
		if m == nil {
			b.WriteString(line)
			continue
		}
		e := l.Channels[slices.IndexFunc(l.Channels, func(e *lineup.Entry) bool { return e.GuideID == html.UnescapeString(m[1]) })]
		if !v.Lists(e) {
			continue
		}
		values := strings.Split(line, `"`)
		for i, value := range values {
			if clock.MatchString(value) {
				at, _ := time.Parse(xmltvTime, value)
				values[i] = at.In(zone).Format(xmltvTime)
			} else if e.Image != "" && strings.HasPrefix(value, "http://partner") {
				values[i] = v.Site + e.Image
			}
		}
		b.WriteString(strings.Join(values, `"`))
	}
	return b.String()
}

func (r *rig) epg(req *web.Request, v *Viewer, l *lineup.Lineup, zone *time.Location) *web.Response {
	r.Helper()
	resp, err := r.guide(r.Context(), req, v, l, zone)
	if err != nil {
		r.Fatal(err)
	}
	return web.Select(req, resp)
}

func (r *rig) bytesOf(resp *web.Response) []byte {
	r.Helper()
	defer resp.Close()
	all, err := web.ReadAll(r.Context(), resp.Body, 1<<30)
	if err != nil || int64(len(all)) != resp.Body.Len() {
		r.Fatalf("%d bytes of %d: %v", len(all), resp.Body.Len(), err)
	}
	return all
}

// firstMember reads gzip as the apps do that stop after one member.
func (r *rig) firstMember(gzipped []byte) string {
	r.Helper()
	z, err := gzip.NewReader(bytes.NewReader(gzipped))
	if err != nil {
		r.Fatal(err)
	}
	z.Multistream(false)
	text, err := io.ReadAll(z)
	if err != nil {
		r.Fatal(err)
	}
	return string(text)
}

func (r *rig) compressedBytes() int {
	return int(testutil.ToFloat64(r.metrics.epgBytes.WithLabelValues("compressed")))
}

// Whatever a viewer's packages and zone are, and whichever versions came before, their app reads their EPG.
func TestTheJoinedEPGIsTheFilteredOne(t *testing.T) {
	tier.LongIfRaced(t)
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	random, l := rand.New(rand.NewPCG(1, 2)), sampleLineup(16)
	r := &rig{T: t}
	r.start("")
	for round := range 12 {
		epg := sampleEPG(15, round, 52+random.IntN(3)) // the last channel is too new for it
		r.origin = epgOrigin(epg)
		v, zone := viewerOfMix(l, random.IntN(256)), []*time.Location{time.UTC, berlin}[round%2]
		want, gzipped := filtered(epg, v, l, zone), r.bytesOf(r.epg(accepting("gzip"), v, l, zone))
		if r.firstMember(gzipped) != want {
			t.Fatalf("round %d: the gzipped EPG differs", round)
		}
		if string(r.bytesOf(r.epg(accepting("identity"), v, l, zone))) != want {
			t.Fatalf("round %d: the plain EPG differs", round)
		}
		resumed, from := accepting("gzip"), random.IntN(len(gzipped))
		resumed.Header.Set("Range", fmt.Sprintf("bytes=%d-", from))
		if !bytes.Equal(r.bytesOf(r.epg(resumed, v, l, zone)), gzipped[from:]) {
			t.Fatalf("round %d: the range from %d on differs", round, from)
		}
	}
}

// No subscriber waits because they are the first with their packages, and a change costs only what it has changed.
func TestTheEPGIsCompressedOnceForAllMixes(t *testing.T) {
	tier.LongIfRaced(t)
	l, epg := sampleLineup(16), sampleEPG(16, 0, 120)
	r := &rig{T: t, origin: epgOrigin(epg)}
	r.start("")
	tagOf := func(mix int) string { return r.epg(accepting("gzip"), viewerOfMix(l, mix), l, time.UTC).Get("ETag") }
	tags := map[string]bool{}
	for mix := range 256 {
		tags[tagOf(mix)] = true
	}
	if len(tags) != 256 || r.compressedBytes() != len(epg) {
		t.Fatalf("%d EPGs took the compression of %d bytes, want 256 and %d", len(tags), r.compressedBytes(), len(epg))
	}
	f := func(what, next string, mostPercent int) {
		t.Helper()
		before := r.compressedBytes()
		r.origin = epgOrigin(next)
		tagOf(0)
		if n := r.compressedBytes() - before; n == 0 || n > len(epg)*mostPercent/100 {
			t.Errorf("%s: %d of %d bytes were compressed", what, n, len(epg))
		}
	}
	revalidation := accepting("gzip")
	revalidation.Header.Set("If-None-Match", tagOf(0))
	f("another title", strings.Replace(epg, "Show 1.100<", "The Final<", 1), 7)
	if status := r.epg(revalidation, viewerOfMix(l, 0), l, time.UTC).Status; status != http.StatusNotModified || tags[tagOf(1)] {
		t.Errorf("a viewer without the changed channel gets %d, and one with it has the same tag: %t", status, tags[tagOf(1)])
	}
	f("a new hour", sampleEPG(16, 1, 120), 40)
}

// A heldBody arrives once its channel is closed.
type heldBody struct {
	web.Body
	arrives chan struct{}
}

func (b heldBody) View(off int64) ([]byte, web.State) {
	<-b.arrives
	return b.Body.View(off)
}

// holdEPG gives the origin an EPG whose body arrives when the test says so.
func (r *rig) holdEPG(text string) (arrive func()) {
	rest, epg, arrives := r.origin, epgOrigin(text), make(chan struct{})
	r.origin = web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		if req.Path == lineup.OutlinePath {
			return epg.Serve(ctx, req)
		}
		if req.Path != GuidePath {
			return rest.Serve(ctx, req)
		}
		resp, err := epg.Serve(ctx, req)
		resp.Body = heldBody{resp.Body, arrives}
		return resp, err
	})
	return func() {
		close(arrives)
		synctest.Wait()
	}
}

// While a new EPG is late or broken apps get the earlier one, but with the channels that they may watch now.
func TestAnEPGStandsInForALateOne(t *testing.T) {
	tier.LongIfRaced(t)
	synctest.Test(t, func(t *testing.T) {
		l, epg := sampleLineup(20), sampleEPG(20, 0, 7*24)
		r := &rig{T: t, origin: epgOrigin(epg)}
		r.start("")
		f := func(mix int, title string, want bool, wait time.Duration) {
			t.Helper()
			began := time.Now()
			text := r.bytesOf(r.epg(accepting("identity"), viewerOfMix(l, mix), l, time.UTC))
			if bytes.Contains(text, []byte(title)) != want || time.Since(began) != wait {
				t.Errorf("mix %d after %v: %q is listed: %t", mix, time.Since(began), title, !want)
			}
		}
		f(1, "Show 1.9<", true, 0)
		arrive := r.holdEPG(strings.Replace(epg, "Show 1.9<", "The Final<", 1))
		f(1, "Show 1.9<", true, renewalPatience)
		f(0, "Show 1.9<", false, 0)
		arrive()
		f(1, "The Final<", true, 0)

		r.origin = epgOrigin(epg)
		f(1, "The Final<", true, 0) // the keeper rests after a slow renewal
		time.Sleep(maxRest)
		f(1, "The Final<", false, 0)

		r.origin = web.HandlerFunc(func(context.Context, *web.Request) (*web.Response, error) {
			return web.NewResponse(http.StatusOK, web.String("broken"), "Weir-Catalog", "1", "Content-Encoding", "gzip", "ETag", `"b"`), nil
		})
		f(1, "Show 1.9<", true, 0)
	})
}

// A viewer finds the match while other apps wait for an edge's first EPG.
func TestNoListWaitsForTheEPG(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, l := newRig(t), sampleLineup(16)
		arrive := r.holdEPG(sampleEPG(16, 0, 2))
		var apps sync.WaitGroup
		for mix := range 256 {
			apps.Go(func() {
				if _, err := r.guide(t.Context(), accepting("gzip"), viewerOfMix(l, mix), l, time.UTC); err != nil {
					t.Error(err)
				}
			})
		}
		synctest.Wait()
		began := time.Now()
		r.has(r.api("red", "get_live_streams"), `"stream_id":1,`)
		r.has(r.api("red", "get_short_epg&stream_id=1"), "start_timestamp")
		r.has(r.get("/get.php?username=red&password=PASS"), "#EXTINF")
		r.has(r.browse("red", "/playlist.m3u"), "#EXTINF")
		if waited := time.Since(began); waited > 0 {
			t.Errorf("the lists have waited for %v", waited)
		}
		arrive()
		apps.Wait()
	})
}
