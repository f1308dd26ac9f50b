package manual

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httputil"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
)

const (
	vodPage      = "docs/videos.md"
	libraryPage  = "docs/library.md"
	vodReference = "docs/reference/video-files.md"
	vodStore     = "store: {dir: /var/lib/weir/origin}"
	vodToken     = " --admin-token admin.token"
	vodQuick     = "vod: {preset: ultrafast}"
)

// vodJob is what the tests read of a job.
type vodJob struct {
	State, Error string
	Received     int64
	Progress     float64
	Machines     []string
	Pieces       int
	PiecesDone   int `json:"pieces_done"`
}

// jobWhere waits until the job of a film is as wanted, and returns it as JSON too.
func (m *Machine) jobWhere(film string, wanted func(vodJob) bool) (j vodJob, text string) {
	m.Helper()
	m.Eventually("the job of "+film, func() error {
		j = vodJob{}
		_, text = m.Fetch("http://127.0.0.1:9180/api/v1/jobs/" + film)
		if json.Unmarshal([]byte(text), &j) != nil || !wanted(j) {
			return fmt.Errorf("it is %s", text)
		}
		return nil
	})
	return j, text
}

func (m *Machine) jobEnds(film, state string) vodJob {
	m.Helper()
	j, text := m.jobWhere(film, func(j vodJob) bool { return slices.Contains([]string{"done", "failed", "cancelled"}, j.State) })
	if j.State != state {
		m.Fatalf("the job is not %s: %s", state, text)
	}
	return j
}

// smallFilm writes a film of 160x90 with 10 frames a second, which costs little at any length.
func (m *Machine) smallFilm(name string, seconds int) {
	m.Helper()
	m.Sh(fmt.Sprintf("ffmpeg -v error -y -f lavfi -i testsrc2=size=160x90:rate=10 -f lavfi -i sine=sample_rate=48000 -t %d "+
		"-c:v libx264 -preset ultrafast -g 20 -pix_fmt yuv420p -c:a aac -aac_coder fast %q", seconds, name))
}

// playsFilm fails the test unless FFmpeg decodes all frames of a smallFilm.
func (m *Machine) playsFilm(url string, seconds int) {
	m.Helper()
	if got := strings.TrimSpace(m.Sh("ffmpeg -v error -xerror -i " + url + " -map 0:v:0 -f framecrc - | grep -c '^0,'")); got != fmt.Sprint(10*seconds) {
		m.Fatalf("%s has %s frames, want %d", url, got, 10*seconds)
	}
}

// heldFFmpeg puts the program held-ffmpeg on the PATH. It notes each piece of video in the file pieces, and its
// priority in niceness. While there is a file named hold it goes on only with the first piece. The sandbox would let
// it write neither file.
func (m *Machine) heldFFmpeg() {
	m.Sh("rm -f pieces; touch pieces hold")
	dir := strings.TrimSpace(m.Sh("pwd"))
	m.Program("held-ffmpeg", `if [[ "$*" == *libx264* ]]; then
	echo "$*" >> `+dir+`/pieces
	while [[ -e `+dir+`/hold && $(wc -l < `+dir+`/pieces) -gt 1 ]]; do sleep 0.05; done
	nice >> `+dir+`/niceness
fi
exec ffmpeg "$@"`)
}

func (m *Machine) noWorkIn(dir string) {
	m.Helper()
	if left := m.Sh("find " + dir + " -mindepth 1 -type d"); left != "" {
		m.Fatalf("work is left:\n%s", left)
	}
}

// The recipes make films that play through an edge, and what is bad or taken is refused by name.
func TestFilmsAreAddedAsThePageSays(t *testing.T) {
	On(t, vodPage, func(m *Machine) {
		m.smallFilm("sintel.mkv", 4)
		m.Origin(vodStore, vodQuick, "channels: {defaults: {dvr: 1h}}")
		m.Edge()
		m.Sh("export WEIR_TOKEN=" + AdminToken)
		m.Contains(m.Run(m.Block("sh", "Add a video")), "sintel is ready (4s, encoded at", "x real time): /vod/sintel/index.m3u8")
		m.playsFilm("http://edge1:8090/vod/sintel/index.m3u8", 4)
		m.Get("http://edge1:8090/vod/sintel/poster.jpg")
		m.Get("http://edge1:8090/vod/sintel/thumbnails.vtt", "WEBVTT")
		m.Contains(m.Sh("weir vod add sintel.mkv --json"+vodToken), `"state": "done"`)
		m.Contains(m.Run(Read(m, vodReference).Block(m, "sh", "weir vod add trailer")), "trailer is ready", "FILM", "90p", "trailer is removed")

		fails := func(command string, want ...string) {
			m.Helper()
			out, code := m.Try(command)
			m.Contains(out, want...)
			if code == 0 {
				m.Fatalf("%s succeeds", command)
			}
		}
		m.Sh(`head -c 30000 sintel.mkv > short.mkv; echo text > text.mp4`)
		m.Write("list.mkv", "#EXTM3U\n#EXT-X-TARGETDURATION:4\n#EXT-X-MEDIA-SEQUENCE:0\n#EXTINF:4,\n"+strings.TrimSpace(m.Sh("pwd"))+"/trailer/index0.ts\n#EXT-X-ENDLIST\n")
		fails("WEIR_TOKEN= weir vod add sintel.mkv other", "--admin-token")
		fails("weir vod add text.mp4 sintel"+vodToken, "there is a video sintel already", "--replace")
		fails("weir vod add text.mp4 sintel --replace"+vodToken, "text.mp4: probe")
		fails("weir vod add short.mkv sintel --replace"+vodToken, "short.mkv: probe")
		fails("weir vod add list.mkv"+vodToken, "list.mkv: probe")
		fails("weir vod add sintel.mkv other --ladder 720"+vodToken, "did you mean 720p")
		m.Contains(m.Sh("weir vod jobs"), "failed", "short.mkv: probe")
		m.playsFilm("http://127.0.0.1:8080/vod/sintel/index.m3u8", 4)

		m.addsADamagedDisc()

		m.Channel("news")
		m.Sh("weir vod cut news bulletin" + vodToken)
		fails("weir vod cut news sintel"+vodToken, "a video has this name")
		fails("weir vod add sintel.mkv bulletin --replace"+vodToken, "bulletin", "cut from a channel has that name")
		m.Contains(m.Sh("weir vod list --json"), `"asset": "bulletin"`, `"film": "sintel"`)
		m.Contains(m.Sh("weir vod list"), "ASSET", "FILM")
		m.noWorkIn("/var/lib/weir/origin/jobs")
	})
}

// whiteBar returns subtitles of a Blu-ray (PGS) for a smallFilm: its top 20 lines are white from the start on.
func whiteBar() string {
	var b []byte
	segment := func(kind byte, content ...byte) {
		b = append(binary.BigEndian.AppendUint16(append(b, 'P', 'G', 0, 0, 0, 0, 0, 0, 0, 0, kind), uint16(len(content))), content...)
	}
	const w, h = 160, 20
	lines := bytes.Repeat([]byte{0, 0xc0, w, 1, 0, 0}, h)
	segment(0x16, 0, w, 0, 90, 0x10, 0, 0, 0x80, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 0)                     // composition
	segment(0x17, 1, 0, 0, 0, 0, 0, 0, w, 0, h)                                                       // window
	segment(0x14, 0, 0, 1, 235, 128, 128, 255)                                                        // palette
	segment(0x15, append([]byte{0, 0, 0, 0xc0, 0, 0, byte(len(lines) + 4), 0, w, 0, h}, lines...)...) // object
	segment(0x80)
	return string(b)
}

// addsADamagedDisc adds sintel.mkv with bitmap subtitles and a hole in it, which takes both flags.
func (m *Machine) addsADamagedDisc() {
	m.Write("bar.sup", whiteBar())
	m.Sh("ffmpeg -v error -i sintel.mkv -i bar.sup -map 0 -map 1 -c copy -metadata:s:s language=ger -cluster_time_limit 300 disc.mkv")
	m.Sh("dd if=/dev/zero of=disc.mkv bs=8k count=1 seek=$(($(stat -c %s disc.mkv) * 2 / 3)) oflag=seek_bytes conv=notrunc status=none")
	add := "weir vod add disc.mkv --burn-subtitles de" + vodToken
	out, _ := m.Try(add)
	m.Contains(out, "weir: disc.mkv: ", "--accept-damage")
	m.Contains(m.Sh(add+" --accept-damage 2>&1"), "note: the file is damaged", "disc is ready (4s")
	const url = "http://127.0.0.1:8080/vod/disc/index.m3u8"
	m.playsFilm(url, 4)
	m.Sh("ffmpeg -v error -i " + url + " -vf 'select=eq(n\\,10),crop=160:12:0:2,scale=1:1:flags=area,format=gray' -frames:v 1 -f rawvideo top")
	if top, err := os.ReadFile("top"); len(top) != 1 || top[0] < 235 {
		m.Fatalf("where the subtitle goes the brightness is %v (%v)", top, err)
	}
}

// An origin that is killed in the middle encodes only what is missing, and the operator's command follows it to the end.
func TestAFilmsJobSurvivesAKill(t *testing.T) {
	On(t, vodPage, func(m *Machine) {
		m.smallFilm("sintel.mkv", 36)
		m.heldFFmpeg()
		config := []any{vodStore, "vod: {preset: ultrafast, workers: 1}", "encoder: {ffmpeg: held-ffmpeg, confine: false}"}
		origin := m.Origin(config...)
		add := "weir vod add sintel.mkv" + vodToken
		interrupted := m.Start(add)
		m.Eventually("the second piece", func() error { return linesIn("pieces", 2) })
		m.Eventually("progress", func() error { return hasText(interrupted.Log(), "x real time") })
		if code := interrupted.Stop(syscall.SIGINT); code != 1 || !strings.Contains(interrupted.Log(), "the origin works on") {
			m.Fatalf("exit code %d:\n%s", code, interrupted.Log())
		}
		again := m.Start("script -qec '" + add + "' /dev/null") // on a terminal
		m.Eventually("a bar", func() error { return hasText(again.Log(), "encoding   [#") })

		m.Sh("export WEIR_TOKEN=" + AdminToken)
		m.Contains(m.Run(m.Block("sh", "weir vod cancel")), "second is uploaded", "encoding", "queued", "second is cancelled")
		m.Sh("mkdir trailer; ffmpeg -v error -i sintel.mkv -t 2 -c copy -f hls -hls_playlist_type vod trailer/index.m3u8")
		m.Contains(m.Run(Read(m, vodReference).Block(m, "sh", "api -T")), `"film": "third"`, `"film": "fourth"`)
		m.jobEnds("fourth", "done") // it does not wait for the encoder
		m.Sh("api -X DELETE $ORIGIN/jobs/third")
		before, text := m.jobWhere("sintel", func(j vodJob) bool { return j.PiecesDone > 0 })
		m.Like(Read(m, vodReference).Block(m, "json", `"third"`), text)
		if status, _ := m.Fetch("http://127.0.0.1:8080/vod/sintel/index.m3u8"); status != 404 {
			m.Fatalf("half a film is answered with %d", status)
		}

		origin.Stop(syscall.SIGKILL)
		m.Eventually("the command notices", func() error { return hasText(again.Log(), "waiting for the origin") })
		m.Sh("rm hold")
		m.Origin(config...)
		if code := again.Wait(); code != 0 || !strings.Contains(again.Log(), "sintel is ready (36s") {
			m.Fatalf("exit code %d:\n%s", code, again.Log())
		}
		m.Get("http://127.0.0.1:9180/metrics", fmt.Sprintf("weir_vod_pieces_total{result=\"local\"} %d\n", before.Pieces-before.PiecesDone))
		m.Must(linesIn("pieces", 4)) // three pieces, and the one that was cut off
		m.Contains(m.Sh("cat niceness"), "19")
		m.playsFilm("http://127.0.0.1:8080/vod/sintel/index.m3u8", 36)
		m.playsFilm("http://127.0.0.1:8080/vod/fourth/index.m3u8", 2)
		m.noWorkIn("/var/lib/weir/origin/jobs")
	})
}

// An upload that is interrupted, and then outlives the origin, sends no byte twice that had arrived.
func TestAnUploadOfAFilmGoesOn(t *testing.T) {
	On(t, vodPage, func(m *Machine) {
		m.smallFilm("sintel.mkv", 6)
		config := []any{vodStore, vodQuick}
		origin := m.Origin(config...)
		var rest atomic.Int64 // bytes of the last upload
		cut := make(chan struct{})
		proxy := http.Server{Handler: &httputil.ReverseProxy{ErrorHandler: func(http.ResponseWriter, *http.Request, error) { panic(http.ErrAbortHandler) },
			Rewrite: func(r *httputil.ProxyRequest) {
				r.Out.URL.Scheme, r.Out.URL.Host = "http", "127.0.0.1:9180"
				if r.In.Method != http.MethodPut {
					return
				}
				before := rest.Swap(r.In.ContentLength)
				if before == 0 {
					r.Out.Body = io.NopCloser(io.MultiReader(io.LimitReader(r.In.Body, r.In.ContentLength/2), stalled(cut)))
				}
			}}}
		ln, err := net.Listen("tcp", "127.0.0.1:9999")
		m.Must(err)
		go proxy.Serve(ln) // until Close
		defer proxy.Close()

		add := "weir vod add sintel.mkv --admin http://127.0.0.1:9999" + vodToken
		first := m.Start(add)
		m.jobWhere("sintel", func(j vodJob) bool { return j.Progress > 0.25 })
		first.Stop(syscall.SIGINT)
		m.Contains(first.Log(), "the same command goes on with the upload")
		close(cut)
		m.Eventually("the end of the upload", func() error { return hasText(origin.Log(), "it was interrupted") })
		half, _ := m.jobWhere("sintel", func(j vodJob) bool { return j.Received > 0 })
		size := rest.Load()
		origin.Stop(syscall.SIGKILL)
		m.Origin(config...)
		m.Contains(m.Sh(add), "sintel is ready")
		if rest.Load() != size-half.Received {
			m.Errorf("%d of %d bytes had arrived, and %d more are sent", half.Received, size, rest.Load())
		}
		m.playsFilm("http://127.0.0.1:8080/vod/sintel/index.m3u8", 6)
	})
}

// stalled is a connection that delivers nothing, and breaks when the channel is closed.
type stalled chan struct{}

func (s stalled) Read([]byte) (int, error) { <-s; return 0, io.ErrUnexpectedEOF }

func linesIn(file string, want int) error {
	text, err := os.ReadFile(file)
	if got := strings.Count(string(text), "\n"); got != want {
		return fmt.Errorf("%s has %d lines, want %d (%v):\n%s", file, got, want, err, text)
	}
	return nil
}

func hasText(log, want string) error {
	if !strings.Contains(log, want) {
		return fmt.Errorf("no %q in:\n%s", want, log)
	}
	return nil
}

// With only the page's config, weir serve takes a video by the command and from each folder, and subtitles later.
func TestServeTakesVideosAndSubtitles(t *testing.T) {
	On(t, libraryPage, func(m *Machine) {
		m.smallFilm("sintel.mkv", 2)
		m.Sh(`mount -t tmpfs tmpfs /srv; mkdir -p /srv/media /var/spool/videos
			cp sintel.mkv /srv/media/spring.mkv; cp sintel.mkv /var/spool/videos/tears.mkv`)
		m.Serve(m.Block("yaml", "library:"), m.Block("yaml", "watch:"), "public: true")
		m.Run(Read(m, vodPage).Block(m, "sh", "Add a video"))
		m.Write("sintel.de.srt", "1\n00:00:00,100 --> 00:00:00,900\nHallo\n")
		m.Contains(m.Run(Read(m, "docs/subtitles.md").Block(m, "sh", "subtitles add")), "Deutsch")
		m.Contains(m.Run(Read(m, "docs/subtitles.md").Block(m, "sh", "subtitles shift")), "300ms")
		m.Get("http://edge1:8090/vod/sintel/index.m3u8", "RESOLUTION=160x90", `LANGUAGE="de"`)
		for _, name := range []string{"spring", "tears"} {
			m.jobEnds(name, "done")
			m.Get("http://edge1:8090/vod/"+name+"/index.m3u8", "RESOLUTION=160x90")
		}
	})
}

// A file that is copied into the folder plays, and is not taken again after a restart, but when it changes.
func TestADropFolderMakesVideos(t *testing.T) {
	On(t, libraryPage, func(m *Machine) {
		m.Sh("mkdir -p /var/spool/videos; echo text > /var/spool/videos/bad.avi")
		m.smallFilm("a.mkv", 2)
		m.smallFilm("b.mkv", 3)
		config := []any{m.Section("origin", m.Block("yaml", "watch:"), "origin: {vod: {settle: 200ms}}"), vodStore}
		origin := m.Origin(config...)
		m.Sh("cp a.mkv /var/spool/videos/.a; mv /var/spool/videos/.a '/var/spool/videos/Amélie (2001).mkv'")
		m.jobEnds("amelie-2001", "done")
		m.Contains(m.jobEnds("bad", "failed").Error, "bad.avi: probe")
		m.playsFilm("http://127.0.0.1:8080/vod/amelie-2001/index.m3u8", 2)
		m.Get("http://127.0.0.1:8080/playlist.m3u", ",Amélie (2001)\n")
		origin.Stop(syscall.SIGKILL)

		origin = m.Origin(config...)
		m.Sh("cp b.mkv /var/spool/videos/.b; mv /var/spool/videos/.b /var/spool/videos/other.mkv")
		m.jobEnds("other", "done")
		if n := strings.Count(origin.Log(), "video is being added"); n != 1 {
			m.Fatalf("%d files are taken after the restart:\n%s", n, origin.Log())
		}
		m.Sh("cp b.mkv /var/spool/videos/.b; mv /var/spool/videos/.b /var/spool/videos/Am*")
		m.Eventually("the new film", func() error { return hasText(origin.Log(), `"video is ready" film=amelie-2001`) })
		m.playsFilm("http://127.0.0.1:8080/vod/amelie-2001/index.m3u8", 3)
		m.Sh("cmp b.mkv /var/spool/videos/Am*; test $(ls -A /var/spool/videos | wc -l) = 3")
	})
}

// A library and an uploaded tree become movies and episodes, and subtitles that come later need no second job.
func TestALibraryMakesFilms(t *testing.T) {
	On(t, libraryPage, func(m *Machine) {
		const movie, episode = "/srv/media/Movies/Sintel (2010)/Sintel (2010)", "Shows/Caminandes/Season 1/S01E02 - Gran Dillama"
		m.Sh("mount -t tmpfs tmpfs /srv; mkdir -p '/srv/media/Movies/Sintel (2010)/Extras' 'Shows/Caminandes/Season 1'; ln -s .. /srv/media/Movies/loop")
		m.smallFilm(movie+".mkv", 2)
		m.smallFilm(episode+".mp4", 1)
		m.Origin(m.Section("origin", m.Block("yaml", "library:"), "origin: {vod: {settle: 200ms, preset: ultrafast}}"), vodStore)
		m.jobEnds("sintel-2010", "done")
		m.Sh("export WEIR_TOKEN=" + AdminToken)
		m.Contains(m.Run(m.Block("sh", "weir vod add Shows")), "caminandes-s01e02 is ready")
		m.Get("http://127.0.0.1:8080/playlist.m3u", "Sintel", "Caminandes S01E02 Gran Dillama")

		for _, stem := range []string{movie, episode} {
			m.Write(stem+".de.forced.srt", "1\r\n00:00:00,100 --> 00:00:00,900\r\nGr\xfc\xdfe\r\n")
		}
		m.Run(m.Block("sh", "weir vod add Shows"))
		for _, name := range []string{"sintel-2010", "caminandes-s01e02"} {
			m.Get("http://127.0.0.1:8080/vod/"+name+"/index.m3u8", `LANGUAGE="de"`, "FORCED=YES")
		}
		m.Get("http://127.0.0.1:9180/metrics", "weir_vod_jobs_total{result=\"done\"} 2\n", "weir_vod_folder_updates_total 1\n")
		m.Contains(m.Run(m.Block("sh", "weir vod ignored")), "1 published", "Movies/loop", "makes a loop")
	})
}

// A disk that fills while a film is encoded costs that film alone.
func TestAFullDiskFailsOnlyTheFilm(t *testing.T) {
	On(t, vodPage, func(m *Machine) {
		m.smallFilm("old.mkv", 2)
		m.smallFilm("new.mkv", 24)
		m.heldFFmpeg()
		m.Sh("mkdir -p /var/small; mount -t tmpfs -o size=48m none /var/small")
		m.Origin("store: {dir: /var/small, keep_free: 16MiB}", vodQuick, "encoder: {ffmpeg: held-ffmpeg, confine: false}")
		m.Sh("weir vod add old.mkv sintel" + vodToken)
		add := m.Start("weir vod add new.mkv sintel --replace" + vodToken + " || true")
		m.jobWhere("sintel", func(j vodJob) bool { return j.State == "encoding" })
		m.Sh("head -c 28M /dev/zero > /var/small/other; rm hold")
		add.Wait()
		if !regexp.MustCompile(`weir: new.mkv: encode .*store.keep_free`).MatchString(add.Log()) {
			m.Fatal(add.Log())
		}
		m.noWorkIn("/var/small/jobs")
		out, _ := m.Try("weir vod add new.mkv" + vodToken)
		m.Contains(out, "new.mkv: upload", "store.keep_free")
		m.playsFilm("http://127.0.0.1:8080/vod/sintel/index.m3u8", 2)
	})
}
