package encrypt_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/internal/format/cmaf"
	"weir/internal/media"
	"weir/internal/transport/web"
	"weir/origin/encrypt"
	"weir/origin/internal/channel/live"
	"weir/origin/internal/response"
)

// A channel has the same bytes in each segment, and one key.
type channel struct {
	media.Absent
	key     media.Key
	init    *media.Init
	segment []byte
	cuts    []int64 // between its parts
	header  *web.Header
}

func (c *channel) InUse(context.Context, string, media.Scheme, media.TrackType, time.Time) (*media.Key, time.Time, error) {
	return &c.key, time.Time{}, nil
}

func (c *channel) ByID(context.Context, string, media.Scheme, media.TrackType, media.KeyID) (*media.Key, error) {
	return &c.key, nil
}

func (c *channel) Open(_ context.Context, _, name string) (media.File, error) {
	f := media.File{Body: web.Bytes(c.segment), Segment: media.Segment{Init: c.init}, Header: c.header}
	if p, ok := live.ParsePart(name); ok {
		f.Whole, f.Offset, f.Body = f.Body, c.cuts[p.Index], web.Bytes(c.segment[c.cuts[p.Index]:c.cuts[p.Index+1]])
	}
	return f, nil
}

// encode returns a channel with segments of two seconds, in parts of a third of a second.
func encode(b *testing.B, options string) *channel {
	tier.Need(b, "ffmpeg")
	p, err := exec.Command("ffmpeg", strings.Fields("-nostdin -v error -f lavfi -i "+options+" -t 2 -f mp4 -frag_duration 330000 -movflags empty_moov+default_base_moof+skip_trailer -")...).Output()
	if err != nil {
		b.Fatal(err)
	}
	at := bytes.Index(p, []byte("moof")) - 4
	init, err := cmaf.ParseInit(p[:at])
	if err != nil {
		b.Fatal(err)
	}
	c := &channel{init: &media.Init{Raw: p[:at], Tracks: init.Tracks}, segment: p[at:], header: response.MediaHeader("video/mp4", "")}
	for at := 0; at < len(c.segment); at += int(binary.BigEndian.Uint32(c.segment[at:])) {
		if string(c.segment[at+4:at+8]) == "moof" {
			c.cuts = append(c.cuts, int64(at))
		}
	}
	c.cuts = append(c.cuts, int64(len(c.segment)))
	return c
}

func processorTime(b *testing.B) time.Duration {
	var used syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &used); err != nil {
		b.Fatal(err)
	}
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}

// BenchmarkEncrypt reports the share of a core that 10 Mbit/s take, which may be 1 %. In low latency the origin encrypts
// each part, and then the segment. The figure includes the garbage collector.
func BenchmarkEncrypt(b *testing.B) {
	for _, track := range [][2]string{
		{"H.264 at 8 Mbit", "testsrc2=s=1280x720:r=30,noise=alls=30:allf=t -c:v libx264 -preset superfast -b:v 8M -maxrate 8M -bufsize 4M"},
		{"H.264 at 400 kbit", "testsrc2=s=426x240:r=30 -c:v libx264 -preset superfast -b:v 400k"},
		{"AAC at 128 kbit", "anoisesrc=r=48000 -ac 2 -c:a aac -b:a 128k"},
	} {
		c := encode(b, track[1])
		for _, c.key.Scheme = range []media.Scheme{media.CBCS, media.CENC, media.AES128} {
			for _, parts := range []int{0, len(c.cuts) - 1} {
				b.Run(fmt.Sprintf("%s/%s/%d parts", track[0], c.key.Scheme, parts), func(b *testing.B) {
					e := encrypt.New(func(context.Context, string) (media.Scheme, error) { return c.key.Scheme, nil }, c, nil)
					n, mark := 0, c.key.Mark()+".m4s"
					open := func(name string) {
						sel, err := e.Protect(b.Context(), media.Selection{Source: c, Whole: c, Title: "/live/news"})
						if err == nil {
							_, err = sel.Open(b.Context(), "main", name+mark)
						}
						if err != nil {
							b.Fatal(err)
						}
					}
					began := processorTime(b)
					for b.Loop() {
						n++
						for i := range parts {
							open("e-" + strconv.Itoa(n) + ".p" + strconv.Itoa(i))
						}
						open("e-" + strconv.Itoa(n))
					}
					b.ReportMetric(100*(processorTime(b)-began).Seconds()*10e6/float64(8*n*len(c.segment)), "%core/10Mbit")
				})
			}
		}
	}
}
