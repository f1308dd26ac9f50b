package e2e

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"weir/bench/internal/fixture/served"
	"weir/bench/tier"
)

// libraryWithRoles has two movies with English, described and German audio, and with ordinary, SDH and forced subtitles.
func libraryWithRoles(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	for _, name := range []string{"First", "Second"} {
		path := filepath.Join(dir, name)
		args := strings.Fields(`-v error -f lavfi -i gradients=s=160x90:r=2:seed=1:d=200 -f lavfi -i anullsrc=r=8000:cl=mono -t 200
			-map 0 -map 1 -map 1 -map 1 -pix_fmt yuv420p -preset ultrafast -c:a aac -disposition:a:0 default -disposition:a:1 visual_impaired
			-metadata:s:a:0 language=eng -metadata:s:a:1 language=eng -metadata:s:a:2 language=ger`)
		if said, err := exec.CommandContext(t.Context(), "ffmpeg", append(args, path+".mkv")...).CombinedOutput(); err != nil {
			t.Fatalf("ffmpeg: %v: %s", err, said)
		}
		for id, text := range map[string]string{"en": "Hello", "en.sdh": "[door] Hello", "en.forced": "Exit", "de.forced": "Ausgang"} {
			if err := os.WriteFile(path+"."+id+".srt", []byte("1\n00:00:00,000 --> 00:03:20,000\n"+text+"\n"), 0o644); err != nil {
				t.Fatal(err)
			}
		}
	}
	return dir
}

// playsAudio waits until the engine plays the audio with a text in its name.
func (d viewersDevice) playsAudio(name string) {
	d.t.Helper()
	d.Holds(fmt.Sprintf(`[%s].some(({hls: {value: hls}, shaka: {value: shaka}}) =>
		(hls?.audioTracks[hls.audioTrack].name ?? shaka.getAudioTracks().find((t) => t.active).label).includes(%q))`, thePlayback, name))
}

// A blind or deaf viewer chooses their tracks once, and signs are translated for all who have no subtitles.
func TestAProfileKeepsTheRolesOfTracks(t *testing.T) {
	story(t, tier.App)
	tier.Need(t, "ffmpeg")
	s := &smallService{Node: served.Start(t, served.Options{Weir: weirBinary, OnlyWarnings: true, Config: `
origin:
  drain: {delay: 0s, timeout: 1s}
  catalog: {max_age: 1s}
  encoder: {hardware: "off"}
  vod: {ladder: [90p], preset: ultrafast, settle: 1s, library: ` + libraryWithRoles(t) + `}
`})}
	for format, other := range map[string]string{"hls": "dash", "dash": "hls"} {
		subscriber, err := s.API.Subscriber(t.Context(), http.MethodPut, format, map[string]any{"password": "secret12"})
		if err != nil {
			t.Fatal(err)
		}
		s.link = subscriber.Link
		for _, name := range []string{"first", "second"} {
			s.awaits(t, s.Viewers, "/vod/"+name+"/index.m3u8", "FORCED=YES")
			s.awaits(t, s.Viewers, "/catalog/viewer/v1/movies", name)
		}
		t.Run(format, func(t *testing.T) {
			open := func(d viewersDevice, movie, format string) {
				d.Go(s.Viewers + s.link)
				d.Shows("Second")
				d.Go(s.Viewers + "/play/vod/" + strings.ToLower(movie) + "?format=" + format)
				d.watches(movie, "/vod/")
			}
			tv := newTelevision(t)
			open(tv, "First", format)
			tv.reads("Exit")
			tv.Holds(`document.querySelector('media-captions-menu').radioGroupItems.length === 3`)
			tv.Holds(`!document.querySelector('media-controller').hasAttribute('mediasubtitlesshowing')`)
			tv.push(keyDown, keyRight, keyRight) // past Mute
			tv.focuses("Subtitles")
			tv.selects(keyRight, "Audio")
			tv.focuses("English")
			tv.selects(keyDown, "Deutsch")
			tv.reads("Ausgang")
			tv.choose("audio-track", "English (AD)")
			tv.playsAudio("(AD)")
			tv.reads("Exit")
			tv.choose("captions", "English (SDH)")
			tv.reads("[door] Hello")
			s.awaits(t, s.Viewers, mainMemory, `"audio":"en-x-ad-`)
			s.awaits(t, s.Viewers, mainMemory, `"subtitles":"en-x-sdh-`)
			tv.pausesAt()
			tv.Click("Subtitle size: normal")
			tv.Shows("Subtitle size: large")
			tv.examine("large-subtitles")

			phone := newPhone(t)
			open(phone, "Second", other)
			phone.playsAudio("(AD)")
			phone.reads("[door] Hello")
			phone.pausesAt()
			phone.examine("sdh")
			phone.choose("captions", "Off")
			phone.reads("Exit")
			s.awaits(t, s.Viewers, mainMemory, `"subtitles":"off"`)
		})
	}
}
