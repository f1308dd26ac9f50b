package cmaf_test

import (
	"bytes"
	"encoding/binary"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/Eyevinn/mp4ff/mp4"

	"weir/bench"
	"weir/bench/tier"
	"weir/internal/format/cmaf"
)

func encryption(counter bool) *cmaf.Encryption {
	return &cmaf.Encryption{Counter: counter, KeyID: [16]byte{1}, Key: [16]byte{2}, IV: [16]byte{3}, FirstIV: 1 << 40}
}

// encoded returns what FFmpeg encodes as an init segment and chunks.
func encoded(t *testing.T, options string) (init, chunks []byte) {
	t.Helper()
	tier.Need(t, "ffmpeg")
	p, err := exec.Command("ffmpeg", strings.Fields("-nostdin -v error "+options+" -f mp4 -frag_duration 300000 -movflags empty_moov+default_base_moof+delay_moov+skip_trailer -")...).Output()
	if err != nil {
		t.Fatal(err)
	}
	at := bytes.Index(p, []byte("moof")) - 4
	return p[:at], p[at:]
}

func decodeFile(t *testing.T, parts ...[]byte) *mp4.File {
	t.Helper()
	f, err := mp4.DecodeFile(bytes.NewReader(slices.Concat(parts...)))
	if err != nil {
		t.Fatal(err)
	}
	return f
}

func mediaData(f *mp4.File) (all [][]byte) {
	for _, fragment := range f.Segments[0].Fragments {
		all = append(all, fragment.Mdat.Data)
	}
	return all
}

// The chunks of each codec add up to their segment, and mp4ff decrypts them. Under cbcs it encrypts to the same bytes,
// also where the parameter sets of the init segment are not those of the samples.
func TestEncryptedChunks(t *testing.T) {
	tier.Long(t)
	const video, audio = "-f lavfi -i testsrc2=s=192x144:r=10:d=1.2 -pix_fmt yuv420p ", "-f lavfi -i sine=d=1.2 "
	for name, c := range map[string]struct{ options, otherInit string }{
		"H.264":           {options: video + "-c:v libx264 -slices 3"},
		"H.264 in band":   {video + "-c:v libx264 -x264-params repeat-headers=1", video + "-c:v libx264 -preset ultrafast -g 1"},
		"HEVC":            {options: video + "-c:v libx265 -x265-params log-level=none"},
		"HEVC in band":    {video + "-c:v libx265 -x265-params log-level=none:repeat-headers=1", video + "-c:v libx265 -x265-params log-level=none:sao=0:wpp=0:weightp=0"},
		"H.264 in fields": {options: video + "-c:v libx264 -flags +ildct+ilme -x264-params tff=1"},
		"Opus":            {options: audio + "-c:a libopus -strict -2"},
		"FLAC":            {options: audio + "-c:a flac -frame_size 1024 -strict -2"},
		"AV1":             {options: video + "-c:v libaom-av1 -cpu-used 8 -tiles 2x1"},
		"AAC":             {options: audio + "-c:a aac"},
		"AC-3":            {options: audio + "-c:a ac3"},
		"E-AC-3":          {options: audio + "-c:a eac3"},
	} {
		init, chunks := encoded(t, c.options)
		given := init
		if c.otherInit != "" {
			given, _ = encoded(t, c.otherInit)
		}
		for _, e := range []*cmaf.Encryption{encryption(false), encryption(true)} {
			head, err := e.Init(given, cmaf.CommonPSSH(e.KeyID))
			if err != nil {
				t.Fatal(name, err)
			}
			whole, err := e.Segment(given, chunks, 0)
			if err != nil {
				t.Fatal(name, err)
			}
			var joined []byte
			clear, from := decodeFile(t, init, chunks), 0
			for _, fragment := range clear.Segments[0].Fragments {
				to := from + int(fragment.Size())
				part, err := e.Segment(given, chunks[:to], from)
				joined, from = append(joined, part...), to
				if err != nil || bytes.Contains(part, chunks[to-40:to]) && !strings.Contains(c.options, "testsrc") {
					t.Errorf("%s: a part is clear: %v", name, err)
				}
			}
			if !bytes.Equal(joined, whole) || len(mediaData(clear)) < 3 {
				t.Errorf("%s: the parts are not the segment", name)
			}
			got := decodeFile(t, head, whole)
			if bytes.Equal(mediaData(got)[0], mediaData(clear)[0]) {
				t.Errorf("%s is clear", name)
			}
			if !e.Counter {
				want := decodeFile(t, init, chunks)
				protected, err := mp4.InitProtect(want.Init, e.Key[:], e.IV[:], "cbcs", e.KeyID[:], nil)
				if err == nil {
					_, err = mp4.EncryptFragments(want.Segments[0].Fragments, e.Key[:], e.IV[:], protected)
				}
				if err != nil || !slices.EqualFunc(mediaData(got), mediaData(want), bytes.Equal) {
					t.Errorf("%s: mp4ff encrypts to other bytes: %v", name, err)
				}
			}
			info, err := mp4.DecryptInit(got.Init)
			if err == nil {
				err = mp4.DecryptSegment(got.Segments[0], info, e.Key[:])
			}
			if err != nil || !slices.EqualFunc(mediaData(got), mediaData(clear), bytes.Equal) {
				t.Errorf("%s does not decrypt, with a counter %v: %v", name, e.Counter, err)
			}
		}
	}
}

// FFmpeg adds a track for the time code of a camera's or a broadcaster's file.
func TestATimeCodeStaysClear(t *testing.T) {
	tier.Long(t)
	init, chunks := encoded(t, "-f lavfi -i testsrc2=s=192x144:r=10:d=0.5 -pix_fmt yuv420p -c:v libx264 -timecode 01:00:00:00")
	head, err := encryption(true).Init(init, nil)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := cmaf.ParseInit(head); err != nil || len(got.Tracks) != 2 || !got.Tracks[0].Protected || got.Tracks[1].Protected {
		t.Errorf("%+v, %v", got, err)
	}
	if got, err := encryption(true).Segment(init, chunks, 0); err != nil || bytes.Contains(got, chunks[len(chunks)-64:]) {
		t.Errorf("the video is clear: %v", err)
	}
}

func source(t testing.TB, name string) (init, segment []byte) {
	src, err := bench.NewSource(name)
	if err != nil {
		t.Fatal(err)
	}
	return src.Init(), src.MP4(0, 1)
}

// A slice whose header cannot be parsed is encrypted all the same.
func TestADamagedSliceIsEncrypted(t *testing.T) {
	init, _ := source(t, "mute")
	parsed, _ := cmaf.ParseInit(init)
	payload := bytes.Repeat([]byte("0123456789abcdef"), 20)
	for _, header := range []string{"\x65\x00\x00\x00\x01\xff\xff\xff", "\x65\x88\x01\xff", "\x63"} {
		sample := slices.Concat(binary.BigEndian.AppendUint32(nil, uint32(len(header)+len(payload))), []byte(header), payload)
		segment, err := cmaf.WriteFragment(parsed.Tracks[0].ID, 0, []cmaf.Frame{{Size: uint32(len(sample))}}, sample)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := encryption(true).Segment(init, segment, 0); err != nil || bytes.Contains(got, payload[:64]) {
			t.Errorf("the slice after %q is clear: %v", header, err)
		}
	}
}

func TestEncryptionPassesOnOnlySamples(t *testing.T) {
	init, segment := source(t, "hi")
	stray := []byte("\x00\x00\x00\x14mdatclear sample")
	e := encryption(false)
	head, err := e.Init(slices.Concat(init, stray), nil)
	if err != nil || bytes.Contains(head, stray[8:]) {
		t.Errorf("the init segment has media: %v", err)
	}
	if got, err := e.Segment(init, slices.Concat(stray, segment, stray), 0); err != nil || bytes.Contains(got, stray[8:]) {
		t.Errorf("the segment has media of no fragment: %v", err)
	}
	for want, c := range map[string][2][]byte{
		"arrived encrypted": {head, segment}, `codec "vp09`: {bytes.ReplaceAll(init, []byte("avc1"), []byte("vp09")), segment},
		"no samples": {init, stray}, "not within": {init, segment[:len(segment)-1]},
	} {
		if _, err := e.Segment(c[0], c[1], 0); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}

func FuzzEncrypt(f *testing.F) {
	for _, name := range []string{"hi", "hevc", "sound"} {
		init, segment := source(f, name)
		f.Add(init, segment, name == "hi")
	}
	f.Fuzz(func(t *testing.T, init, segment []byte, counter bool) {
		e := encryption(counter)
		if head, err := e.Init(init, nil); err == nil {
			if parsed, err := cmaf.ParseInit(head); err == nil && slices.ContainsFunc(parsed.Tracks, func(t cmaf.Track) bool { return (t.Kind == cmaf.Video || t.Kind == cmaf.Audio) && !t.Protected }) {
				t.Error("a track is not marked as encrypted")
			}
		}
		_, _ = e.Segment(init, segment, 0)
	})
}
