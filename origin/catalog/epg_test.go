package catalog

import (
	"compress/gzip"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"weir/bench/tier"
	"weir/internal/base/synctest"
)

// manyChannels have a programme for each hour from two days ago to six days ahead. One more has only catch-up.
func manyChannels(n, descriptionBytes int) (c Contents) {
	var all []Programme
	for hour := -48; hour < 6*24; hour++ {
		p := programme(fmt.Sprint("Show ", hour), hour*60, hour*60+60)
		p.Description = strings.Repeat("x", descriptionBytes)
		all = append(all, p)
	}
	for i := range n {
		channel := Channel{Name: fmt.Sprint("c", i)}
		channel.Programmes = append(channel.Programmes, source(all...))
		c.Channels = append(c.Channels, channel)
	}
	c.Channels = append(c.Channels, Channel{Name: "replays", CatchUp: time.Hour})
	return c
}

func (r *rig) compressedBytes() int {
	return int(testutil.ToFloat64(r.metrics.epgBytes.WithLabelValues("compressed")))
}

// A new hour or an added programme costs the origin a small part of the EPG, and apps get what a new origin would write.
func TestOnlyTheChangedPiecesOfTheEPGAreCompressed(t *testing.T) {
	tier.LongIfRaced(t)
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, manyChannels(24, 50))
		_, text := r.get(guidePath)
		same(t, r.compressedBytes(), len(text))
		f := func(what string, mostPercent int) {
			t.Helper()
			before := r.compressedBytes()
			_, gzipped := r.get(guidePath, "Accept-Encoding", "gzip")
			if n := r.compressedBytes() - before; n == 0 || n > len(text)*mostPercent/100 {
				t.Errorf("%s: %d of %d bytes were compressed", what, n, len(text))
			}
			var want strings.Builder
			r.must(r.listedView().xmltv(t.Context(), &want, time.Now().Truncate(time.Hour), true))
			z, err := gzip.NewReader(strings.NewReader(gzipped))
			r.must(err)
			z.Multistream(false)
			got, err := io.ReadAll(z)
			r.must(err)
			if _, plain := r.get(guidePath); string(got) != want.String() || plain != want.String() {
				t.Errorf("%s: the EPG is not that of the view", what)
			}
		}
		time.Sleep(time.Hour)
		f("a new hour", 30)
		r.must(r.SetProgrammes("c7", []Programme{programme("Final", 600, 690)}))
		f("an added programme", 5)
	})
}

// At kick-off edges and apps revalidate a large EPG, and fetch nothing.
func TestALargeEPGKeepsItsVersionAtTheFullHour(t *testing.T) {
	tier.LongIfRaced(t)
	synctest.Test(t, func(t *testing.T) {
		c := manyChannels(7, 8000)
		c.Channels = append(c.Channels, Channel{Name: "match", Event: Event{Start: at(-120)}}) // it grows by the hour
		r := newRig(t, c)
		time.Sleep(50 * time.Minute)
		resp, _ := r.get(guidePath, "Accept-Encoding", "gzip")
		status := func() int {
			again, _ := r.get(guidePath, "Accept-Encoding", "gzip", "If-None-Match", resp.Get("ETag"))
			return again.Status
		}
		time.Sleep(10 * time.Minute)
		same(t, status(), 304)
		r.must(r.EditVersion(KindChannel, "c1", "", Edit{Description: new("It is not in the EPG")}))
		time.Sleep(hourDelay - time.Second)
		same(t, status(), 304)
		time.Sleep(time.Second)
		same(t, status(), 200)
	})
}
