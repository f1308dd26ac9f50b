package manual

import (
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
)

const severalMachinesPage = "docs/reference/several-machines.md"

// An edge serves a film from a plain web server, as HLS and as MP4, and players can seek in both.
func TestChannelsFilmOnDemand(t *testing.T) {
	On(t, severalMachinesPage, func(m *Machine) {
		m.Film("sintel.mp4", 12)
		l, err := net.Listen("tcp", ":80")
		m.Must(err)
		go func() { _ = http.Serve(l, http.FileServer(http.Dir("/var/www/html"))) }() // until the machine ends
		m.Run(m.Block("sh", "Files on another web server"))
		m.Sh("cp sintel.mp4 /var/www/html")

		m.Get("http://edge1:8090/sintel/index.m3u8", "#EXT-X-PLAYLIST-TYPE:VOD", "#EXT-X-ENDLIST")
		for _, path := range []string{"sintel/index.m3u8", "sintel.mp4"} {
			frames := m.Sh("ffmpeg -v error -xerror -ss 9 -i http://edge1:8090/" + path + " -map 0:v -f framecrc - | grep -vc '^#'")
			if n, _ := strconv.Atoi(strings.TrimSpace(frames)); n < 45 || n > 80 {
				m.Errorf("%s has %d frames after second 9 of 12", path, n)
			}
		}
	})
}

// weir encode pushes the channels of its file to both origins.
func TestChannelsEncodeForTwoOrigins(t *testing.T) {
	On(t, severalMachinesPage, func(m *Machine) {
		m.Origin()
		m.Host("origin2").Origin()
		m.Write("channels.yaml", "channels: {news: {input: 'test:160x90', preset: ultrafast}}\n")
		m.Sh("echo " + PublishKey + " >encoder.key; chmod 600 encoder.key")
		m.Host("edge2").Run(m.Block("sh", "--publish-key")) // any other machine
		for _, origin := range []string{"origin1", "origin2"} {
			m.Get("http://"+origin+":8080/live/news/index.m3u8", "RESOLUTION=160x90")
		}
	})
}

// Machines that the origin names encode a film, also when one of them is stopped. A key for live channels gets nothing.
func TestMachinesEncodeAFilm(t *testing.T) {
	On(t, severalMachinesPage, func(m *Machine) {
		m.smallFilm("sintel.mkv", 24)
		m.Keys()
		m.heldFFmpeg()
		m.Run(m.Block("sh", "openssl rand"))
		origin := m.Origin(m.Block("yaml", "store:"), m.Block("yaml", "on_origin"))
		m.Sh("weir vod add sintel.mkv --no-wait" + vodToken)
		m.Write("studio.key", PublishKey)
		m.Write("studio.yaml", `{encoder: {origins: ["http://origin1:8081"], key_file: studio.key}, admin: {listen: "127.0.0.1:9181"}}`)
		studio := m.Start("weir encode -c studio.yaml")
		m.Eventually("the refusal", func() error { return hasText(studio.Log(), "publisher studio may not see videos") })

		m.Write("leaving.yaml", `{encoder: {origins: ["http://origin1:8081"], key_file: farm.key, ffmpeg: held-ffmpeg, confine: false}, vod: {workers: 1}}`)
		leaving := m.Host("edge3").Start("weir encode -c leaving.yaml")
		m.Eventually("the second piece", func() error { return linesIn("pieces", 2) })
		m.jobWhere("sintel", func(j vodJob) bool { return slices.Equal(j.Machines, []string{"farm@edge3"}) })
		leaving.Stop(syscall.SIGTERM) // it returns its piece; after a kill the test would wait for the lease to expire
		m.Host("edge2").Run(m.Block("sh", "encoder.yaml"))
		m.jobEnds("sintel", "done")
		m.playsFilm("http://127.0.0.1:8080/vod/sintel/index.m3u8", 24)
		m.Get("http://127.0.0.1:9180/metrics", "{result=\"expired\"} 0\n", "{result=\"local\"} 0\n")
		if key := strings.TrimSpace(m.Sh("cat farm.key")); strings.Contains(m.Sh("cat pieces")+origin.Log()+leaving.Log(), key) {
			m.Fatal("the key is in a log, or among FFmpeg's arguments")
		}
		m.noWorkIn("/var/lib/weir/origin/jobs")
	})
}
