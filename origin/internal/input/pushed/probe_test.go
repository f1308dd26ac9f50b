package pushed

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/internal/format/cmaf"
	"weir/internal/transport/spool"
)

// ffmpeg runs FFmpeg in a new directory, and returns a function that reads the files it has written.
func ffmpeg(t *testing.T, args string) func(name string) []byte {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, "ffmpeg", strings.Fields("-nostdin -v error "+args)...)
	cmd.Dir = t.TempDir()
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("ffmpeg %s: %v\n%s", args, err, out)
	}
	return func(name string) []byte {
		t.Helper()
		p, err := os.ReadFile(filepath.Join(cmd.Dir, name))
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
}

// soundOf returns the sound of a segment. For fragments it also checks that they say the same when they arrive one by one.
func soundOf(t *testing.T, init, segment []byte) Sound {
	t.Helper()
	b := spool.NewSlab(spool.SlabOptions{}).NewBuffer(segment)
	defer b.Close()
	whole := Inspect(b)
	if init == nil {
		return whole.Sound
	}
	byParts, f := Probe{Format: FMP4, Outline: cmaf.NewOutline()}, cmaf.NewFollower()
	for len(segment) > 0 {
		n, event, err := f.Next(segment)
		if err != nil {
			t.Fatal(err)
		}
		segment = segment[n:]
		if event == cmaf.End {
			byParts.Outline.Add(new(f.Fragment()))
		}
	}
	whole.Complete(InspectInit(init).Init)
	byParts.Complete(InspectInit(init).Init)
	if byParts.Sound != whole.Sound {
		t.Errorf("sound is %d in the whole segment, and %d in its parts", whole.Sound, byParts.Sound)
	}
	return whole.Sound
}

const fragments = "-movflags empty_moov+delay_moov+default_base_moof -frag_duration 100000"

// divide returns the init segment and the fragments of a file.
func divide(p []byte) (init, segment []byte) {
	at := bytes.Index(p, []byte("moof")) - 4
	return p[:at], p[at:]
}

// An encoder is taken off air for silence. A quiet passage, or a click in it, must not be taken for that.
func TestOnlyDigitalSilenceIsSilent(t *testing.T) {
	tier.Long(t)
	for source, want := range map[string]Sound{
		"anullsrc=r=48000":                                   SoundSilent,
		"sine=r=44100,volume=0":                              SoundSilent,
		"sine=r=48000:f=1000,volume=-62dB":                   SoundPresent, // at -80 dB
		"anoisesrc=r=48000:a=0.00003:seed=1":                 SoundPresent,
		`aevalsrc=s=48000:exprs=0.01*between(n\,9000\,9002)`: SoundPresent,
	} {
		args, names := "-f lavfi -t 0.5 -i "+source, []string{}
		for _, channels := range []int{1, 2, 6} {
			for _, rate := range []string{"32k", "256k"} {
				name := fmt.Sprintf("%d-%s", channels, rate)
				names = append(names, name)
				args += fmt.Sprintf(" -map 0 -c:a aac -ac %d -b:a %s -flags +global_header -f tee %[3]s.aac|%[3]s.ts|[movflags=empty_moov+default_base_moof:frag_duration=100000]%[3]s.mp4", channels, rate, name)
			}
		}
		read := ffmpeg(t, args)
		for _, name := range names {
			init, segment := divide(read(name + ".mp4"))
			got := [...]Sound{soundOf(t, nil, read(name+".aac")), soundOf(t, nil, read(name+".ts")), soundOf(t, init, segment)}
			if got != [...]Sound{want, want, want} {
				t.Errorf("%s as %s: packed, in TS and in MP4 its sound is %v, want %d", source, name, got, want)
			}
		}
	}
}

// Viewers hear nothing when an encoder's input loses its sound, although the pictures go on.
func TestSegmentsOfAnAudioTrackThatHasEndedMissTheirSound(t *testing.T) {
	const video = " -map 0 -c:v libx264 -preset ultrafast -pix_fmt yuv420p -g 25 -f hls -hls_time 1 "
	read := ffmpeg(t, "-f lavfi -t 3 -i color=s=64x64:r=25 -f lavfi -t 0.5 -i sine -f lavfi -t 3 -i anullsrc -f lavfi -t 3 -i sine"+
		video+"-map 1 -c:a aac ends.m3u8"+
		video+"-map 1 -c:a aac -hls_segment_type fmp4 -hls_fmp4_init_filename ends.mp4 ends-.m3u8"+
		video+"-map 1 -c:a ac3 dolby.m3u8"+
		video+"-map 1 -map 2 -c:a aac second-silent.m3u8"+
		video+"-map 1 -map 2 -map 3 -c:a aac third.m3u8"+
		video+"-map 1 -map 2 -map 3 -c:a aac -hls_segment_type fmp4 -hls_fmp4_init_filename third.mp4 third-.m3u8"+
		video+"mute.m3u8"+
		video+"-hls_segment_type fmp4 -hls_fmp4_init_filename mute.mp4 mute-.m3u8")
	f := func(init []byte, segment string, want Sound) {
		t.Helper()
		if got := soundOf(t, init, read(segment)); got != want {
			t.Errorf("%s: sound is %d, want %d", segment, got, want)
		}
	}
	f(nil, "ends0.ts", SoundPresent)
	f(nil, "ends1.ts", SoundMissing)
	f(read("ends.mp4"), "ends-0.m4s", SoundPresent)
	f(read("ends.mp4"), "ends-1.m4s", SoundMissing)
	f(nil, "dolby0.ts", SoundPresent)
	f(nil, "dolby1.ts", SoundMissing)
	f(nil, "second-silent1.ts", SoundSilent)
	f(nil, "third1.ts", SoundPresent)
	f(read("third.mp4"), "third-1.m4s", SoundPresent)
	f(nil, "mute1.ts", SoundUnknown)
	f(read("mute.mp4"), "mute-1.m4s", SoundUnknown)
	if got := soundOf(t, nil, []byte("ID3\x04\x00\x00\x00\x00\x00\x04\x00\x00\x00\x00")); got != SoundMissing {
		t.Errorf("packed audio that is only a tag: sound is %d", got)
	}
}

// Only the sizes of unencrypted AAC tell anything: other frames have one size, or one that depends on the cipher.
func TestSilenceOfOtherCodecsAndEncryptedSilenceCountAsSound(t *testing.T) {
	const key = "00112233445566778899aabbccddeeff"
	read := ffmpeg(t, "-f lavfi -t 0.5 -i anullsrc=r=48000 a.ac3 a.mp2 -c:a ac3 ac3.ts -c:a ac3 "+fragments+" ac3.mp4 -c:a opus -strict -2 "+fragments+" opus.mp4"+
		" -c:a aac -encryption_scheme cenc-aes-ctr -encryption_key "+key+" -encryption_kid "+key+" "+fragments+" cenc.mp4")
	for _, name := range []string{"a.ac3", "a.mp2", "ac3.ts", "ac3.mp4", "opus.mp4", "cenc.mp4"} {
		var init []byte
		segment := read(name)
		if strings.HasSuffix(name, ".mp4") {
			init, segment = divide(segment)
		}
		if got := soundOf(t, init, segment); got != SoundPresent {
			t.Errorf("%s: sound is %d", name, got)
		}
	}
}
