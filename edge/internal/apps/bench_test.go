package apps

import (
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"hash/crc32"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"
	"time"

	"weir/internal/protocol/lineup"
	"weir/internal/transport/web"
)

// sampleLineup has channels whose IDs need escaping. weir serves the logo of every third.
func sampleLineup(channels int) *lineup.Lineup {
	l := &lineup.Lineup{}
	for i := range channels {
		e := &lineup.Entry{Dir: fmt.Sprintf("/live/c%d/", i), ID: i + 1, GuideID: fmt.Sprint("a&", i)}
		if i%3 == 0 {
			e.Image = lineup.ImagePath(e.Dir)
		}
		l.Channels = append(l.Channels, e)
	}
	return l
}

// sampleEPG has a programme of about 400 bytes for each channel and each hour in [from, to), whose text depends only on
// those two. The clocks of Europe go forward in hour 49.
func sampleEPG(channels, from, to int) string {
	var b strings.Builder
	b.WriteString("<?xml version=\"1.0\"?>\n<tv>\n")
	for i := range channels {
		fmt.Fprintf(&b, `<channel id="a&amp;%d"><display-name>c%[1]d</display-name><icon src="http://partner.example/%[1]d"/></channel>`+"\n", i)
	}
	at := func(hour int) string {
		return time.Date(2027, 3, 26, hour, 0, 0, 0, time.UTC).Format("20060102150405 -0700")
	}
	for i := range channels {
		for hour := from; hour < to; hour++ {
			fmt.Fprintf(&b, `<programme start="%s" stop="%s" channel="a&amp;%d"><title>Show %[3]d.%d</title><desc>`, at(hour), at(hour+1), i, hour)
			random := rand.New(rand.NewPCG(uint64(i), uint64(hour)))
			for range 30 {
				fmt.Fprintf(&b, "%08x ", uint32(random.IntN(1+random.IntN(500)))*2654435761)
			}
			b.WriteString("</desc></programme>\n")
		}
	}
	return b.String() + "</tv>\n"
}

// epgOrigin has an EPG, but not its parts.
func epgOrigin(text string) web.Handler {
	var gzipped bytes.Buffer
	z, _ := gzip.NewWriterLevel(&gzipped, gzip.BestSpeed)
	io.WriteString(z, text)
	z.Close()
	tag := fmt.Sprintf(`"%x"`, crc32.ChecksumIEEE([]byte(text)))
	return web.HandlerFunc(func(_ context.Context, req *web.Request) (*web.Response, error) {
		if req.Path == lineup.OutlinePath { // without sections, so an edge reads the whole EPG
			return web.NewResponse(http.StatusOK, web.String("{}"), "Weir-Catalog", "1", "ETag", tag), nil
		}
		if req.Path != GuidePath {
			return web.Text(http.StatusNotFound, "none"), nil
		}
		return web.NewResponse(http.StatusOK, web.Bytes(gzipped.Bytes()), "Weir-Catalog", "1", "Content-Encoding", "gzip", "ETag", tag), nil
	})
}

// viewerOfMix may watch every second channel, and of the others those of the add-ons whose bits the mix has.
func viewerOfMix(l *lineup.Lineup, mix int) *Viewer {
	opens := map[string]bool{}
	for i, e := range l.Channels {
		opens[e.Dir] = i%2 == 0 || mix>>(i/2%8)&1 != 0
	}
	return &Viewer{Site: site, Reach: fmt.Sprint(mix), Opens: func(path string) bool { return opens[lineup.DirOf(path)] }}
}

func accepting(coding string) *web.Request {
	return &web.Request{Method: http.MethodGet, Header: web.NewHeader("Accept-Encoding", coding)}
}

// BenchmarkEPG makes and reads the EPG of 500 channels and a week.
func BenchmarkEPG(b *testing.B) {
	l, origin := sampleLineup(500), epgOrigin(sampleEPG(500, 0, 7*24))
	run := func(name, coding string, mixes int) {
		b.Run(name, func(b *testing.B) {
			r := &rig{origin: origin}
			r.start("")
			get := func(mix int) int64 {
				resp, err := r.guide(b.Context(), accepting(coding), viewerOfMix(l, mix), l, time.UTC)
				if err != nil {
					b.Fatal(err)
				}
				defer resp.Close()
				n, err := web.Copy(b.Context(), io.Discard, resp.Body, 0)
				if err != nil {
					b.Fatal(err)
				}
				return n
			}
			size, turn := get(255), 0
			for b.Loop() {
				turn++
				get(255 - turn%mixes)
			}
			b.ReportMetric(float64(size), "bytes")
		})
	}
	run("one_mix", "gzip", 1)
	run("256_mixes", "gzip", 256)
	run("without_gzip", "identity", 1)
}
