package restream

import (
	"bytes"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/bluenviron/gortmplib"
	"github.com/bluenviron/gortmplib/pkg/message"

	"weir/bench/tier"
	"weir/internal/format/mpegts"
	"weir/internal/media"
	"weir/origin/internal/output/frames"
)

// annexB returns NAL units that are given in hex, with start codes.
func annexB(units string) []byte {
	p, _ := hex.DecodeString(strings.ReplaceAll(" "+units, " ", "00000001"))
	return p
}

// Key frames are flagged, also those of an open GOP. Headers come again when the encoding changes, at that time.
func TestRTMPFlagsKeyFramesAndDeclaresEachEncoding(t *testing.T) {
	const (
		avc  = "6764000aacd9428df93011000003000100000300140f122596 68ef8fcb"
		hevc = "40010c01ffff01600000030090000003000003001e959409 42010101600000030090000003000003001ea0142061f26595952930bc05a02000000300200000030141 4401c073c189"
	)
	r := &rtmp{}
	for i, step := range []struct {
		coding          mpegts.Coding
		key, next, want string
	}{
		{mpegts.H264, "", "419a", ""},
		{mpegts.H264, avc + " 4188", "419a", "1000:02000d4073 1000:1700000000 1000:1701000050 1040:2701000000"},
		{mpegts.H264, avc + " 6588", "419a", "2000:1701000050 2040:2701000000"},
		{mpegts.HEVC, hevc + " 2a01ac", "0201d0", "3000:02000d4073 3000:9068766331 3000:9168766331 3040:a168766331"},
	} {
		at := int64(i) * second
		tags, err := r.tagsOf(&frames.Chunk{Streams: []mpegts.Stream{{Coding: step.coding}, {Coding: mpegts.ADTS}}, Frames: []mpegts.Frame{
			{DTS: at, PTS: at + 2*second/25, Key: step.key != "", Data: annexB(step.key)},
			{DTS: at + second/25, PTS: at + second/25, Data: annexB(step.next)}}})
		var got []string
		for _, x := range tags {
			got = append(got, fmt.Sprintf("%d:%x", durationOf(x.dts).Milliseconds(), x.body[:5]))
			if x.kind == message.TypeDataAMF0 && bytes.Contains(x.body, []byte("audio")) {
				t.Errorf("the metadata name audio: %q", x.body)
			}
		}
		if err != nil || strings.Join(got, " ") != step.want {
			t.Errorf("chunk %d: %s, %v; want %s", i, got, err, step.want)
		}
	}
}

// YouTube shows no stream without audio. The silence has no holes between chunks, and does not fill an outage.
func TestRTMPAddsSilenceToVideoWithoutAudio(t *testing.T) {
	r := &rtmp{}
	var headers, times []int64
	for _, at := range []int64{second, 2 * second, 60 * second} {
		tags, err := r.tagsOf(&frames.Chunk{Streams: []mpegts.Stream{{Coding: mpegts.H264}}, Frames: []mpegts.Frame{
			{DTS: at, PTS: at, Key: true, Data: annexB("6764000aacd9428df93011000003000100000300140f122596 68ef8fcb 6588")}}})
		if err != nil {
			t.Fatal(err)
		}
		for _, x := range tags {
			switch {
			case x.kind != message.TypeAudio:
			case x.body[1] == headerPacket:
				headers = append(headers, x.dts)
			default:
				times = append(times, x.dts)
			}
		}
	}
	if len(headers) != 1 || len(times) != 48 || times[46] != second+46*1920 || times[47] != 60*second {
		t.Errorf("headers at %d, frames at %d", headers, times)
	}
}

// What is sent here would take minutes to fill the socket.
func TestATargetThatAcceptsAndThenTakesNothingFails(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go func() {
		if c, err := l.Accept(); err == nil {
			defer c.Close()
			server := &gortmplib.ServerConn{RW: c}
			_ = errors.Join(server.Initialize(), server.AcceptConn(), server.AcceptAction()) // the client reports it
			<-t.Context().Done()
		}
	}()
	target, _ := Parse("rtmp://" + l.Addr().String() + "/app/key")
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	conn, err := connectRTMP(ctx, target)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	began := time.Now()
	for size := 512 << 10; err == nil && time.Since(began) < 2*timeout; size = 100 { // the first fills the target's buffer
		err = conn.send(audioTag(framePacket, 0, make([]byte, size)))
		time.Sleep(20 * time.Millisecond) // the pace of audio
	}
	if !errors.Is(err, errStalled) {
		t.Errorf("after %s: %v", time.Since(began), err)
	}
}

func TestAPanicFailsOnlyItsOutput(t *testing.T) {
	var none struct{ media.Finder }
	if _, err := new(output).push(t.Context(), nil, &reader{finder: none}); err == nil || !strings.Contains(err.Error(), "panicked") {
		t.Error(err)
	}
}
