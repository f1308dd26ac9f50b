package mpegts

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"weir/bench/tier"
	"weir/internal/format/cmaf"
)

// run runs a program of FFmpeg's in dir and returns what it complains about.
func run(t testing.TB, dir, name string, args ...string) string {
	t.Helper()
	tier.Need(t, name)
	cmd := exec.Command(name, append([]string{"-hide_banner", "-v", "warning"}, args...)...)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	if err != nil {
		return fmt.Sprintf("%s%v", out, err)
	}
	return string(out)
}

// segments are six seconds from FFmpeg's HLS muxer, two seconds each.
func segments(t testing.TB, encoder ...string) (list [][]byte) {
	t.Helper()
	dir := t.TempDir()
	args := append([]string{"-f", "lavfi", "-i", "testsrc2=s=160x90:r=25", "-f", "lavfi", "-i", "sine=440:sample_rate=48000", "-t", "6", "-c:a", "aac"}, encoder...)
	out := run(t, dir, "ffmpeg", append(args, "-f", "hls", "-hls_time", "2", "-hls_segment_filename", "%d.ts", "x.m3u8")...)
	for i := range 3 {
		p, err := os.ReadFile(filepath.Join(dir, fmt.Sprint(i, ".ts")))
		if err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		list = append(list, p)
	}
	return list
}

// decode returns the number of pictures that FFmpeg shows, and its complaints.
func decode(t testing.TB, p ...[]byte) (pictures int, complaints string) {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "x.ts"), bytes.Join(p, nil), 0o600); err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(run(t, dir, "ffmpeg", "-xerror", "-i", "x.ts", "-map", "0:v", "-f", "framemd5", "x.txt")) {
		// An open-GOP picture releases references to the GOP before, which a decoder that
		// starts here never had.
		if !strings.Contains(line, "mmco: unref short failure") {
			complaints += line
		}
	}
	sums, _ := os.ReadFile(filepath.Join(dir, "x.txt"))
	for line := range strings.Lines(string(sums)) {
		if !strings.HasPrefix(line, "#") {
			pictures++
		}
	}
	return pictures, complaints
}

func insert(t testing.TB, p, sets []byte, size int) []byte {
	t.Helper()
	info, err := Inspect(p)
	if err != nil {
		t.Fatal(err)
	}
	var out []byte
	s := NewInserter(info, sets, func(b []byte) { out = append(out, b...) })
	for at := 0; at < len(p); at += size {
		s.Write(p[at:min(at+size, len(p))])
	}
	return out
}

// continuous checks the continuity counters of segments in a row (ISO 13818-1 2.4.3.3).
func continuous(t testing.TB, parts ...[]byte) {
	t.Helper()
	last := map[uint16]byte{}
	p := bytes.Join(parts, nil)
	for i := 0; i+packetSize <= len(p); i += packetSize {
		pid, counter := uint16(p[i+1]&0x1f)<<8|uint16(p[i+2]), p[i+3]&0xf
		if before, ok := last[pid]; ok && pid != 0x1fff && p[i+3]&0x10 != 0 && counter != (before+1)&0xf {
			t.Errorf("packet %d of %d: counter %d after %d", i/packetSize, pid, counter, before)
		}
		last[pid] = counter
	}
}

// A viewer who joined an open-GOP or intra-refresh channel after its first segment saw no
// picture: the parameter sets were only in that segment.
func TestSegmentsWithInsertedSetsPlayAlone(t *testing.T) {
	tier.Long(t)
	f := func(name string, encoder ...string) {
		t.Helper()
		parts := segments(t, encoder...)
		first, err := Inspect(parts[0])
		if err != nil || first.LacksSets || !first.StartsIndependent || first.Sets == nil {
			t.Fatalf("%s: %+v, %v", name, first, err)
		}
		var whole [][]byte
		for i, p := range parts[1:] {
			info, err := Inspect(p)
			if err != nil || !info.LacksSets || info.StartsIndependent || info.Sets != nil || !info.Tracks[0].Guessed {
				t.Fatalf("%s: segment %d: %+v, %v", name, i+1, info, err)
			}
			// An encoder need not flag random access in the packets: its messages tell.
			if info, err = Inspect(quiet(p)); err != nil || !info.LacksSets {
				t.Errorf("%s: segment %d without flags: %+v, %v", name, i+1, info, err)
			}
			repaired := insert(t, p, first.Sets, 1000)
			if info, err = Inspect(repaired); err != nil || info.LacksSets || !info.StartsIndependent || !bytes.Equal(info.Sets, first.Sets) || info.Tracks[0].Codec != first.Tracks[0].Codec {
				t.Errorf("%s: segment %d then: %+v, %v", name, i+1, info, err)
			}
			if !scan(t, repaired, 1000).Independent {
				t.Errorf("%s: segment %d is not independent", name, i+1)
			}
			whole = append(whole, repaired)
		}
		if n, said := decode(t, parts[1]); n != 0 {
			t.Errorf("%s: the second segment shows %d pictures as it is\n%s", name, n, said)
		}
		if n, said := decode(t, whole[0]); n < 40 || said != "" {
			t.Errorf("%s: the second segment shows %d pictures of 50\n%s", name, n, said)
		}
		if n, said := decode(t, whole...); n < 90 || said != "" {
			t.Errorf("%s: two segments show %d pictures of 100\n%s", name, n, said)
		}
		if n, said := decode(t, parts[0], whole[0], whole[1]); n != 150 || said != "" {
			t.Errorf("%s: from the beginning there are %d pictures of 150\n%s", name, n, said)
		}
		continuous(t, parts[0], whole[0], whole[1])
		continuous(t, parts[0], whole[0], parts[2])
	}
	f("open groups", "-c:v", "libx264", "-preset", "ultrafast", "-x264-params", "open-gop=1:bframes=3:keyint=50:min-keyint=50:scenecut=0")
	f("intra refresh", "-c:v", "libx264", "-preset", "ultrafast", "-x264-params", "intra-refresh=1:keyint=50")
}

// bare makes parameter sets into NAL units that mean nothing, as if they had never been sent.
func bare(p []byte) []byte {
	for sets, nothing := range map[string]string{
		"\x67": "\x0c", "\x68": "\x0c", // H.264: filler data
		"\x40\x01": "\x60\x01", "\x42\x01": "\x60\x01", "\x44\x01": "\x60\x01", // H.265: unspecified
	} {
		p = bytes.ReplaceAll(p, []byte("\x00\x00\x01"+sets), []byte("\x00\x00\x01"+nothing))
	}
	return p
}

// FFmpeg repeats the parameter sets of H.265 in each segment; other encoders may not.
func TestSetsAreInsertedIntoH265(t *testing.T) {
	p := sample(t, "hevc.ts")
	info, err := Inspect(p)
	if err != nil {
		t.Fatal(err)
	}
	lacking := bare(p)
	if got, err := Inspect(lacking); err != nil || !got.LacksSets {
		t.Errorf("%+v, %v", got, err)
	}
	if n, _ := decode(t, lacking); n != 0 {
		t.Errorf("it shows %d pictures as it is", n)
	}
	repaired := insert(t, lacking, info.Sets, 1000)
	if got, err := Inspect(repaired); err != nil || got.LacksSets || !got.StartsIndependent || !bytes.Equal(got.Sets, info.Sets) {
		t.Errorf("%+v, %v", got, err)
	}
	want, _ := decode(t, p)
	if n, said := decode(t, repaired); n != want || n == 0 || said != "" {
		t.Errorf("%d pictures of %d\n%s", n, want, said)
	}
}

// carried is what the packets of a track carry, PES headers included.
func carried(p []byte, pid uint16) (out []byte) {
	each(p, func(k packet) bool {
		if k.pid == pid {
			out = append(out, k.payload...)
		}
		return true
	})
	return out
}

// Strict decoders want the access unit delimiter first, then the parameter sets. Muxers differ
// in delimiters, lengths and where the PES header is.
func TestSetsAreInsertedAfterTheAccessUnitDelimiter(t *testing.T) {
	p := sample(t, "h264-aac.ts")
	info, err := Inspect(p)
	if err != nil {
		t.Fatal(err)
	}
	lacking := bare(p)
	if got, err := Inspect(lacking); err != nil || !got.LacksSets || got.Sets != nil {
		t.Fatalf("%+v, %v", got, err)
	}
	first := 0 // packet of the video track
	for lacking[first*packetSize+1]&0x5f != 0x41 || lacking[first*packetSize+2] != 0 {
		first++
	}
	start := first * packetSize
	head := packetSize - len(must(t, lacking[start:start+packetSize]).payload) // to the PES packet
	es := head + 9 + int(lacking[start+head+8])
	delimiter := []byte{0, 0, 0, 1, 9, 0xf0}
	f := func(name string, p []byte, want string) {
		t.Helper()
		once := insert(t, p, info.Sets, len(p))
		for _, size := range []int{1, 187, 1000} {
			if !bytes.Equal(once, insert(t, p, info.Sets, size)) {
				t.Errorf("%s: pieces of %d make a difference", name, size)
			}
		}
		before, after := carried(p, 256), carried(once, 256)
		i := bytes.Index(after, info.Sets)
		if i < 0 || i > 300 || !strings.HasSuffix(string(after[:i]), want) {
			t.Errorf("%s: the sets are at %d", name, i)
			return
		}
		if after[4]|after[5] != 0 {
			t.Errorf("%s: the PES packet still has a length", name)
		}
		copy(before[4:6], after[4:6])
		if !bytes.Equal(slices.Concat(after[:i], after[i+len(info.Sets):]), before) {
			t.Errorf("%s: more was changed", name)
		}
		if got := len(once) - len(p); got != 16*packetSize {
			t.Errorf("%s: %d bytes more", name, got)
		}
		if got, err := Inspect(once); err != nil || !got.StartsIndependent || got.FirstPTS != info.FirstPTS {
			t.Errorf("%s: %+v, %v", name, got, err)
		}
	}
	f("FFmpeg", lacking, string(delimiter))
	sized := slices.Clone(lacking)
	sized[start+head+4] = 7 // PES_packet_length
	f("with a length", sized, string(delimiter))
	// others send no delimiter
	f("no delimiter", bytes.ReplaceAll(lacking, delimiter, []byte{0, 0, 0, 1, 0x0c, 0xf0}), string(lacking[start+es-5:start+es]))
	// or the header of the PES packet in a packet by itself
	alone := slices.Clone(lacking[start : start+packetSize])
	rest := slices.Clone(alone)
	n := copy(alone[packetSize-(es-head):], alone[head:es])
	alone[4] += byte(packetSize - head - n)
	for i := head; i < packetSize-n; i++ {
		alone[i] = 0xff
	}
	rest[1] &^= 0x40
	rest[4] = byte(es - 5)
	f("a header alone", slices.Concat(lacking[:start], alone, rest, lacking[start+packetSize:]), string(delimiter))
}

func must(t testing.TB, b []byte) packet {
	t.Helper()
	k, ok := parse(b)
	if !ok {
		t.Fatal("no packet")
	}
	return k
}

// The output does not depend on how Write is called, and is the input plus sixteen packets or a
// multiple.
func FuzzInsert(f *testing.F) {
	p := sample(f, "h264-aac.ts")
	info, err := Inspect(p)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(bare(p), info.Sets, 100)
	f.Add(p[:20*packetSize], []byte{1}, 1)
	f.Add(sample(f, "hevc.ts"), make([]byte, 4000), 500)
	f.Fuzz(func(t *testing.T, p, sets []byte, size int) {
		size = size&0xfff + 1
		if len(p)/size > 1<<12 {
			size = max(1, len(p))
		}
		for _, codec := range []string{"avc1", "hvc1"} {
			info := &Info{Tracks: []cmaf.Track{{ID: 256, Kind: cmaf.Video, Codec: codec}}}
			var whole, pieces []byte
			NewInserter(info, sets, func(b []byte) { whole = append(whole, b...) }).Write(p)
			s := NewInserter(info, sets, func(b []byte) { pieces = append(pieces, b...) })
			for at := 0; at < len(p); at += size {
				s.Write(p[at:min(at+size, len(p))])
			}
			if !bytes.Equal(whole, pieces) {
				t.Errorf("pieces of %d make a difference", size)
			}
			if more := len(whole) - len(p); more < -packetSize || more > 0 && more%(16*packetSize) != 0 || more > len(sets)+16*packetSize+len(sets)/9 {
				t.Errorf("%d bytes of %d, with %d of sets", len(whole), len(p), len(sets))
			}
		}
	})
}
