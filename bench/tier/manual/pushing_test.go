package manual

import (
	"fmt"
	"math"
	"os"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"weir/bench/tier"
	"weir/playlist"
)

const pushingPage = "docs/reference/pushing.md"

// ffmpegFilm writes film.mp4 with five frames a second and silence, which cost little to encode in any size.
// Left to itself, x264 makes a key frame of it every 50 s.
func ffmpegFilm(m *Machine) { ffmpegFilmWith(m, "anullsrc=r=16000:cl=mono") }

// ffmpegFilmWith writes that film with the audio of an FFmpeg source.
func ffmpegFilmWith(m *Machine, sound string) {
	m.Sh("KEY=" + PublishKey + `
		ffmpeg -v error -f lavfi -i testsrc=size=96x54:rate=5 -f lavfi -i ` + sound + ` -t 180 \
			-c:v libx264 -preset ultrafast -pix_fmt yuv420p -c:a aac -aac_coder fast film.mp4`)
}

var ffmpegDuration = regexp.MustCompile(`#EXTINF:([\d.]+)`)

// ffmpegSegments waits until a media playlist has three segments, and fails unless all last 2 s and none is a gap.
func ffmpegSegments(m *Machine, url string) (playlist string) {
	m.Helper()
	m.Eventually("three segments of "+url, func() error {
		_, playlist = m.Fetch(url)
		if strings.Count(playlist, "#EXTINF") < 3 {
			return fmt.Errorf("it has: %s", playlist)
		}
		return nil
	})
	for _, d := range ffmpegDuration.FindAllStringSubmatch(playlist, -1) {
		if seconds, _ := strconv.ParseFloat(d[1], 64); math.Abs(seconds-2) > 0.25 || strings.Contains(playlist, "#EXT-X-GAP") {
			m.Fatalf("%s has a gap, or a segment of %s s:\n%s", url, d[1], playlist)
		}
	}
	return playlist
}

// ffmpegUnwarned fails if the origin warns of an encoder's settings. Whether FFmpeg keeps up with the clock is a figure.
func ffmpegUnwarned(m *Machine) {
	m.Helper()
	behind := 0
	m.Write("streams.json", m.Get("http://127.0.0.1:9180/debug/streams"))
	for warning := range strings.Lines(m.Sh(`jq -c '.. | .warnings? // empty | .[]' streams.json`)) {
		if strings.Contains(warning, `"code":"dates_behind"`) {
			behind++
		} else {
			m.Errorf("the origin warns of the page's commands: %s", warning)
		}
	}
	tier.AtMost(m.T, "renditions behind the clock", behind, 0)
}

// Each push makes segments of 2 s in the renditions that it names, whatever key frames the film has.
func TestFFmpegPushesPlay(t *testing.T) {
	tier.In(t, tier.Timing)
	On(t, pushingPage, func(m *Machine) {
		ffmpegFilm(m)
		m.Sh("mv film.mp4 sintel.mp4")
		m.Run(m.Block("sh", "When the network fails")) // before there is an origin
		fifo := m.Processes[0]
		m.Eventually("a refused connection", func() error {
			if log := fifo.Log(); !strings.Contains(log, "Connection refused") {
				return fmt.Errorf("FFmpeg says: %s", log)
			}
			return nil
		})
		m.Sh("mkdir -p /var/spool/weir")
		m.Serve(m.Block("yaml", "watch"), m.Studio(), "public: true")
		for _, section := range []string{"Pushing with FFmpeg", "Several renditions", "A live folder"} {
			m.Run(m.Block("sh", section))
		}
		for _, rendition := range []string{"news/main", "local/main", "remote/main", "sport/720p", "sport/480p", "sport/240p"} {
			ffmpegSegments(m, "http://edge1:8090/live/"+rendition+"/index.m3u8")
		}
		m.Get("http://edge1:8090/live/sport/index.m3u8", "RESOLUTION=1280x720", "RESOLUTION=854x480", "RESOLUTION=426x240", "mp4a")
		m.Run(m.Block("sh", "-xerror"))
		ffmpegUnwarned(m)
	})
}

// Video and audio go on after the last caption. The film comes through a pipe that stays open after
// nine seconds of it: an FFmpeg that waits ten for the next caption publishes none of them.
func TestFFmpegCaptionsDoNotStopThePicture(t *testing.T) {
	On(t, pushingPage, func(m *Machine) {
		m.Write("film.srt", "1\n00:00:00,200 --> 00:00:01,000\nGood evening\n")
		m.Sh("KEY=" + PublishKey + `
			ffmpeg -v error -f lavfi -i testsrc=size=96x54:rate=5 -f lavfi -i anullsrc=r=16000:cl=mono -i film.srt -t 9.5 -map 0 -map 1 -map 1 -map 2 \
				-c:v libx264 -preset ultrafast -tune zerolatency -pix_fmt yuv420p -c:a aac -c:s srt -live 1 -f matroska - >start.mkv
			mkfifo sintel.mkv`)
		pipe, err := os.OpenFile("sintel.mkv", os.O_RDWR, 0)
		m.Must(err)
		m.Cleanup(func() { pipe.Close() })
		m.Origin()
		m.Run(m.Block("sh", "Separate audio and captions"))
		m.Sh("cat start.mkv >sintel.mkv")

		const channel = "http://origin1:8080/live/cinema/"
		list := m.Get(channel+"index.m3u8", "RESOLUTION=1280x720", "RESOLUTION=854x480", `LANGUAGE="en"`, `LANGUAGE="de"`, "TYPE=SUBTITLES")
		for _, rendition := range []string{"720p", "480p", "en", "de"} {
			m.Eventually("two segments of "+rendition, func() error {
				if _, playlist := m.Fetch(channel + rendition + "/index.m3u8"); strings.Count(playlist, "#EXTINF") < 2 {
					return fmt.Errorf("it has: %s", playlist)
				}
				return nil
			})
		}
		subtitles := channel + regexp.MustCompile(`TYPE=SUBTITLES.*URI="([^"]+/)index.m3u8"`).FindStringSubmatch(list)[1]
		first := regexp.MustCompile(`\S+\.vtt`).FindString(m.Get(subtitles+"index.m3u8", ".vtt"))
		m.Get(subtitles+first, "X-TIMESTAMP-MAP", "Good evening")
	})
}

// Both pushes are published in parts of a third of a second, and the page's check waits for the next one.
func TestLowLatencyPushesHaveParts(t *testing.T) {
	tier.In(t, tier.Timing)
	On(t, pushingPage, func(m *Machine) {
		ffmpegFilm(m)
		m.Sh("mv film.mp4 sintel.mp4")
		m.Serve(m.Studio(), "public: true")
		m.Run(m.Block("sh", "-f dash"))
		m.Run(m.Block("sh", "One endless POST"))

		for _, rendition := range []string{"news/stream0", "news/stream1", "news/stream2", "sport/av"} {
			url := "http://edge1:8090/live/" + rendition + "/index.m3u8"
			ffmpegSegments(m, url)
			text := m.Get(url, "#EXT-X-PART:", "#EXT-X-PRELOAD-HINT", "PART-TARGET=")
			target, err := strconv.ParseFloat(regexp.MustCompile(`PART-TARGET=([\d.]+)`).FindStringSubmatch(text)[1], 64)
			if err != nil || target < 0.3 || target > 0.4 {
				m.Errorf("%s has no parts of a third of a second:\n%s", rendition, text)
			}
		}
		m.Get("http://edge1:8090/live/news/index.m3u8", "RESOLUTION=640x360", "RESOLUTION=426x240", "TYPE=AUDIO")

		// The page discards the last response, so this curl keeps it. It must list the part that was asked for.
		m.Sh(`curl() { command curl "${@/#\/dev\/null/held.m3u8}"; }`)
		m.Contains(m.Run(m.Block("sh", "_HLS_msn")), "PART-INF", "PRELOAD-HINT", "waited ")
		next, err := strconv.ParseUint(m.Sh(`unset -f curl; printf %s "$next"`), 10, 64)
		m.Must(err)
		text := m.Sh("cat held.m3u8")
		held, err := playlist.ParseMedia([]byte(text))
		m.Must(err)
		if held.Next() < next || held.Next() == next && (held.Partial == nil || len(held.Partial.Parts) == 0) {
			m.Errorf("the response lacks part 0 of segment %d:\n%s", next, text)
		}
		ffmpegUnwarned(m)
	})
}

// The page's publisher may start four channels of its pattern, and a removed one still counts.
func TestAPublisherGetsItsLimits(t *testing.T) {
	On(t, pushingPage, func(m *Machine) {
		m.Serve()
		publisherIsLimited(m, strings.TrimSpace(m.Run(m.Block("sh", "Limits of publishers"))))
	})
}

// The page's line of a key file does the same after a reload.
func TestAPublisherGetsTheLimitsOfItsLine(t *testing.T) {
	On(t, pushingPage, func(m *Machine) {
		const key = "9d8c7b6a5f4e3d2c"
		node := m.Serve(m.Studio())
		line := regexp.MustCompile("sport SECRET [^`]+").FindString(m.Page.Prose)
		m.Write("/etc/weir/publishers.keys", strings.Replace(line, "SECRET", key, 1)+"\n")
		m.Must(syscall.Kill(node.PID, syscall.SIGHUP))
		publisherIsLimited(m, key)
	})
}

func publisherIsLimited(m *Machine, key string) {
	m.Helper()
	m.Film("a.ts", 1)
	ingest := " -u x:" + key + " http://127.0.0.1:8081/ingest/"
	push := func(channel string) string {
		return m.Sh("curl -s -w ' %{http_code}' -T a.ts" + ingest + channel + "/a.ts")
	}
	m.Eventually("the key", func() error { return missingFrom(push("sport-1"), " 20") })
	// Without a listed segment, a removed channel has nothing left to serve, and goes at once.
	m.Sh(`printf '#EXTM3U\n#EXT-X-TARGETDURATION:1\n#EXTINF:1,\na.ts\n' | curl -fsS -T -` + ingest + "sport-1/index.m3u8")
	for _, channel := range []string{"sport-2", "sport-3", "sport-4"} {
		m.Contains(push(channel), " 20")
	}
	m.Contains(push("news"), "publish_channel", " 403")
	m.Contains(push("sport-5"), "publisher_channels", " 503")
	m.Sh("weir channel remove sport-1 --yes")
	m.Contains(push("sport-5"), "publisher_channels", " 503")
}
