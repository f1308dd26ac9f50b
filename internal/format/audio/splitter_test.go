package audio

import (
	"bytes"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"weir/bench/tier"
	"weir/internal/format/cmaf"
)

func ffmpeg(t *testing.T, in []byte, args string) []byte {
	t.Helper()
	var said bytes.Buffer
	cmd := exec.CommandContext(t.Context(), "ffmpeg", strings.Fields("-v warning "+args+" -")...)
	cmd.Stdin, cmd.Stderr = bytes.NewReader(in), &said
	out, err := cmd.Output()
	if err != nil || in != nil && said.Len() > 0 {
		t.Fatalf("%s: %v: %s", args, err, &said)
	}
	return out
}

// pieces splits a stream that arrives in units of that size.
func pieces(p []byte, size int) (list []Piece, err error) {
	var s Splitter
	for unit := range slices.Chunk(p, size) {
		err = errors.Join(err, s.Write(unit, func(x Piece) { x.Data = slices.Clone(x.Data); list = append(list, x) }))
	}
	return list, err
}

// A viewer's decoder gets frames of the source, silence in the place of lost ones, and the source again. It finds no fault
// in any of them, and plays the silence as silence, in each codec and layout that broadcasters use.
func TestFramesAndSilenceDecode(t *testing.T) {
	tier.Long(t)
	var encoders []string
	for _, layout := range []string{"mono", "stereo", "3.0", "4.0", "5.0", "5.1", "7.1"} {
		encoders = append(encoders, "-channel_layout "+layout+" -c:a aac -f adts")
	}
	for _, layout := range []string{"mono", "stereo", "2.1", "3.0", "3.0(back)", "4.0", "quad", "5.1(side)"} {
		encoders = append(encoders, "-channel_layout "+layout+" -c:a ac3 -f ac3", "-channel_layout "+layout+" -c:a eac3 -f eac3")
	}
	encoders = append(encoders, "-ar 44100 -c:a ac3 -f ac3", "-ar 32000 -c:a eac3 -f eac3", "-ar 8000 -c:a aac -f adts", "-ac 2 -c:a aac -f latm", "-ac 6 -c:a aac -f latm",
		"-ac 2 -c:a mp2 -f mp2", "-ar 24000 -c:a mp2 -f mp2", "-ar 44100 -ac 2 -c:a libmp3lame -reservoir 0 -write_xing 0 -id3v2_version 0 -f mp3")
	for _, encoder := range encoders {
		t.Run(encoder, func(t *testing.T) {
			t.Parallel()
			list, err := pieces(ffmpeg(t, nil, "-f lavfi -i sine=r=48000:d=1.6 "+encoder), 700)
			if err != nil || len(list) < 12 {
				t.Fatal(len(list), err)
			}
			c := list[0].Config
			var frames []cmaf.Frame
			var media []byte
			for i, x := range list[:12] {
				if i >= 3 && i < 9 {
					x.Data = c.Silence()
				}
				frames, media = append(frames, cmaf.Frame{Duration: uint32(c.Samples), Size: uint32(len(x.Data)), Key: true}), append(media, x.Data...)
			}
			init, err := cmaf.WriteInit([]cmaf.Entry{c.Entry})
			if err != nil {
				t.Fatal(err)
			}
			chunk, err := cmaf.WriteFragment(1, 0, frames, media)
			if err != nil {
				t.Fatal(err)
			}
			samples := ffmpeg(t, append(init, chunk...), "-err_detect crccheck+bitstream+explode -i - -f s8")
			length := c.Samples * c.Entry.Channels
			if len(samples) != 12*length {
				t.Fatalf("%d samples, want %d", len(samples), 12*length)
			}
			var heard string
			for frame := range slices.Chunk(samples, length) {
				heard += fmt.Sprint(min(1, len(bytes.Trim(frame, "\x00\xff"))))
			}
			if heard[2] != '1' || heard[5:9] != "0000" || heard[11] != '1' { // a decoder lags by a frame
				t.Errorf("frames with audio: %s", heard)
			}
		})
	}
}

// The frames are the same however a multiplexer cuts the stream, and garbage between them costs none.
func TestFramesAreFoundAnywhere(t *testing.T) {
	frame := func(n byte) []byte {
		return append([]byte{0xff, 0xf1, 0x4c, 0x80, 0x03, 0x7f, 0xfc}, bytes.Repeat([]byte{n}, 20)...)
	}
	stream := slices.Concat([]byte("\xff\xf1\x4c\x80\x03\x7f\xfc cut"), frame(1), frame(2), []byte("garbage"), frame(3), frame(4))
	for size := 1; size <= len(stream); size++ {
		list, err := pieces(stream, size)
		var got []byte
		for _, x := range list {
			got = append(got, x.Data[0])
		}
		if size != 27 && (err != nil || !bytes.Equal(got, []byte{1, 2, 3, 4})) { // a unit of just a frame's size is believed
			t.Errorf("units of %d bytes: frames %v, %v", size, got, err)
		}
	}
}

// Few browsers play AAC whose layout is not one of the usual ones, so it is left to an encoder.
func TestAACWithALayoutOfItsOwnIsRefused(t *testing.T) {
	if list, err := pieces(bytes.Repeat([]byte{0xff, 0xf1, 0x4c, 0x00, 0x01, 0x1f, 0xfc, 0}, 100), 80); len(list) > 0 || !errors.Is(err, ErrUnsupported) {
		t.Error(len(list), err)
	}
}
