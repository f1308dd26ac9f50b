package mpegts_test

import (
	"bytes"
	"reflect"
	"slices"
	"testing"
	"time"

	"weir/internal/format/mpegts"
	"weir/internal/format/mpegts/streamtest"
)

// received is a sink that keeps all that it gets.
type received struct {
	streams []mpegts.Stream
	units   []mpegts.Unit
}

func (r *received) Streams(list []mpegts.Stream) { r.streams = list }

func (r *received) Unit(u *mpegts.Unit) {
	r.units = append(r.units, mpegts.Unit{PID: u.PID, PTS: u.PTS, Lost: u.Lost, Data: bytes.Clone(u.Data)})
}

func someSubtitles() *mpegts.Subtitles {
	line := append([]byte{3, 44}, bytes.Repeat([]byte{7}, 44)...)
	x := &mpegts.Subtitles{Streams: []mpegts.Stream{
		{Coding: mpegts.Teletext, Pages: []mpegts.Page{{Number: 0x150, Language: "deu"}, {Number: 0x088, Language: "eng", Impaired: true}}},
		{Coding: mpegts.Bitmaps, Descriptor: []byte("\x59\x08fra\x10\x00\x01\x00\x02")},
	}}
	x.AddUnit(0, -900, slices.Concat([]byte{0x10}, line, line, line, line))
	x.AddUnit(1, 4500, []byte("\x20\x00\x0f\x80\x00\x01\x00\x00\xff"))
	return x
}

// Subtitles go through a message and two chunks. A receiver finds their languages, their times and no lost packet, and
// teletext fills whole packets, without which FFmpeg refuses it.
func TestSubtitlesReachAReceiverAsTheyCame(t *testing.T) {
	sent := someSubtitles()
	var stream []byte
	for _, at := range []int64{900_000, 990_000} {
		var x mpegts.Subtitles
		if err := x.Add(sent.Encode(), at); err != nil {
			t.Fatal(err)
		}
		streams := []mpegts.Stream{{PID: mpegts.FirstPID, Coding: mpegts.H264}}
		frames := []mpegts.Frame{{PTS: at, DTS: at, Key: true, Data: append([]byte{0, 0, 1, 0x65}, make([]byte, 99)...)}}
		for i, s := range x.Streams {
			s.PID, x.Frames[i].Stream = mpegts.SubtitlePID+uint16(i), 1+i
			streams, frames = append(streams, s), append(frames, x.Frames[i])
		}
		packets, _ := mpegts.NewMuxer(streams).Chunk(frames, at, at+90_000)
		stream = append(stream, packets...)
	}
	if v := streamtest.Judge(stream); v.Faults != nil {
		t.Error(v.Faults)
	}
	var got received
	d := mpegts.NewDemuxer(&got, mpegts.DemuxerOptions{})
	d.Write(stream, time.Time{})
	d.Flush()
	if len(got.streams) != 3 || !reflect.DeepEqual(got.streams[1].Pages, sent.Streams[0].Pages) || !bytes.Equal(got.streams[2].Descriptor, sent.Streams[1].Descriptor) {
		t.Fatalf("the programme has %+v", got.streams)
	}
	units := slices.DeleteFunc(got.units, func(u mpegts.Unit) bool { return u.PID == mpegts.FirstPID })
	if len(units) != 4 {
		t.Fatalf("%d units", len(units))
	}
	for i, u := range units {
		want := sent.Frames[i%2]
		if u.Lost || u.PTS != want.PTS+900_000+int64(i/2)*90_000 || !bytes.HasPrefix(u.Data, want.Data) || i%2 == 0 && (45+len(u.Data))%184 != 0 {
			t.Errorf("unit %d has %d bytes at %d; lost: %v", i, len(u.Data), u.PTS, u.Lost)
		}
	}
}

// An encoder may push any message. What an origin takes of it has to fit a programme map and PES packets.
func FuzzSubtitles(f *testing.F) {
	f.Add(someSubtitles().Encode())
	f.Add([]byte("\x01\x56\x00\x00\x00\x00\x00\x00\x00\x01x"))
	f.Fuzz(func(t *testing.T, message []byte) {
		var x mpegts.Subtitles
		_ = x.Add(message, 90_000) // what came before an error counts
		for i := range x.Streams {
			x.Streams[i].PID = mpegts.SubtitlePID + uint16(i)
		}
		if packets, _ := mpegts.NewMuxer(x.Streams).Chunk(x.Frames, 0, 90_000); len(packets)%188 != 0 {
			t.Errorf("%d bytes", len(packets))
		}
	})
}
