package manual

import (
	"errors"
	"net/http"
	"net/url"
	"path"
	"strings"
	"syscall"
	"testing"
	"time"

	"weir/bench"
	"weir/internal/transport/upstream"
)

// listedMedia returns the bytes of each segment that a media playlist lists, by its name. Gaps are left out.
func listedMedia(m *Machine, dir string) map[string]string {
	m.Helper()
	media, gap := map[string]string{}, false
	for line := range strings.Lines(m.Get("http://127.0.0.1:8080" + dir + "index.m3u8")) {
		line = strings.TrimSpace(line)
		switch {
		case line == "#EXT-X-GAP":
			gap = true
		case line == "" || line[0] == '#':
		case gap:
			gap = false
		default:
			media[path.Base(line)] = wantStatus(m, "http://127.0.0.1:8080"+dir+line, http.StatusOK)
		}
	}
	return media
}

// After a restore, viewers get the programme and the channel's past byte for byte, and the channel goes on.
// No segment gets a name that caches know from the time between the backup and the loss.
func TestABackupRestoresAnOriginWithoutReusingNames(t *testing.T) {
	for _, state := range []string{"running", "stopped"} {
		t.Run(state, func(t *testing.T) {
			On(t, "docs/reference/stores.md", func(m *Machine) {
				m.Keys()
				m.Write("/etc/weir/origin.yaml", "public: true\ningest: {keys_file: publishers.keys}\nadmin: {token_file: admin.token}\n"+
					"store: {dir: /var/lib/weir/origin, keep_free: 16MiB}\nchannels: {defaults: {dvr: 2h, window: 10m, retention: 10m}}\n")
				start := func() *Process { return m.Start("weir origin --config /etc/weir/origin.yaml") }
				ingest, err := upstream.New(upstream.Options{Base: &url.URL{Scheme: "http", Host: "127.0.0.1:8081"}, DialTimeout: Patience})
				m.Must(err)
				defer ingest.Close()
				encoder, err := bench.NewEncoder(bench.EncoderOptions{Ingest: ingest, Channel: "news", Key: PublishKey, Rungs: 1, Continuous: true})
				m.Must(err)
				// In real time: the origin goes by the clock to tell which numbers may have been used.
				pace := time.NewTicker(bench.ClipSegment)
				defer pace.Stop()
				push := func(n int) {
					for range n {
						m.Must(encoder.Step(m.Context()))
						<-pace.C
					}
				}
				const live, film = "/live/news/180p/", "/vod/final/180p/"

				origin := start()
				push(2)
				m.Sh("weir vod cut news final --start=-2h")
				programme := listedMedia(m, film)
				if len(programme) == 0 {
					m.Fatal("the programme has no segments")
				}

				backup := m.Block("sh", "weir backup")
				if state == "stopped" {
					origin.Stop(syscall.SIGTERM)
					m.Run(backup)
					origin = start()
				} else {
					pushed := make(chan error, 1)
					go func() { pushed <- encoder.Step(m.Context()) }()
					m.Run(backup)
					m.Must(<-pushed)
				}
				var cached map[string]string
				saved := len(listedMedia(m, live))
				m.Eventually("a segment after the backup", func() error {
					push(1)
					cached = listedMedia(m, live)
					if len(cached) == saved {
						return errors.New("the channel stands still")
					}
					return nil
				})

				origin.Stop(syscall.SIGKILL)
				m.Sh("rm -r /etc/weir /var/lib/weir")
				m.Run(m.Block("sh", "/var/backups/weir/config /etc/weir"))
				start()
				encoder.Restart() // one that went on would list the lost segments, and so turn their numbers into gaps
				var now map[string]string
				m.Eventually("a segment that is not in the backup", func() error {
					push(1)
					now = listedMedia(m, live)
					for name, got := range now {
						if got != cached[name] {
							return nil
						}
					}
					return errors.New("the channel stands still")
				})
				restored := listedMedia(m, film)
				for name, want := range programme {
					if restored[name] != want || now[name] != want {
						m.Errorf("%s had %d bytes; now %d in the programme and %d in the channel", name, len(want), len(restored[name]), len(now[name]))
					}
				}
				for name, old := range cached {
					if status, got := m.Fetch("http://127.0.0.1:8080" + live + name); status == http.StatusOK && got != old {
						m.Errorf("the name %s is used twice", name)
					}
				}
			})
		})
	}
}
