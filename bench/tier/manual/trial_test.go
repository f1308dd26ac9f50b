package manual

import (
	"crypto/tls"
	"fmt"
	"maps"
	"net"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"weir/bench/fixture/pgserver"
	"weir/bench/tier"
)

// A surroundings is all that a service reaches outside itself. Each part has a port, and notes that it was called.
type surroundings struct {
	m *Machine

	mu     sync.Mutex
	called map[string]bool // by the name of each part
}

// at returns the address of a new part. Over TCP it serves a partner's list to whoever speaks HTTP.
func (s *surroundings) at(name string) string { return s.on(name, "127.0.0.1:0") }

// on is at for a part whose address is given.
func (s *surroundings) on(name, address string) string {
	note := func(is bool) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.called[name] = is
	}
	note(false)
	ln, err := net.Listen("tcp", address)
	s.m.Must(err)
	packets, err := net.ListenPacket("udp", ln.Addr().String())
	s.m.Must(err)
	server := &http.Server{ConnState: func(_ net.Conn, state http.ConnState) {
		if state == http.StateNew {
			note(true)
		}
	}, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, "#EXTM3U\n#EXTINF:-1,Listed\nhttp://%s/listed.ts\n", r.Host)
	})}
	s.m.Cleanup(func() { _, _ = server.Close(), packets.Close() })
	go func() { _ = server.Serve(ln) }()
	go func() {
		for buffer := make([]byte, 2048); ; note(true) {
			if _, _, err := packets.ReadFrom(buffer); err != nil {
				return
			}
		}
	}()
	return ln.Addr().String()
}

// parts returns those that were called, or those that were not.
func (s *surroundings) parts(called bool) []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.called)), func(name string) bool { return s.called[name] != called })
}

func (s *surroundings) forget() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for name := range s.called {
		s.called[name] = false
	}
}

// The trial copy of a service with all that can be outside calls none of it, also after a restart and when an operator asks for
// it. Once it is production, the same steps call all.
func TestATrialCopyReachesNothing(t *testing.T) {
	tier.Long(t)
	On(t, "docs/trial.md", func(m *Machine) {
		s := &surroundings{m: m, called: map[string]bool{}}
		const small = "origin: {store: {keep_free: 16MiB}, drain: {delay: 0s}, encoder: {hardware: 'off'}}"
		m.Sh("mount -t tmpfs none /mnt; mkdir -p /mnt/copies /mnt/library /mnt/watch")
		m.smallFilm("/mnt/clip.mp4", 4)
		node := m.Serve(small)
		m.Sh(fmt.Sprintf("weir channel add news --input test:160x90@10; weir channel set news 'outputs=[rtmp://%s/live/KEY, srt://%s, udp://%s]'",
			s.at("RTMP output"), s.at("SRT output"), s.at("UDP output")))
		for name, form := range map[string]string{"hls": "http://%s/a.m3u8", "rtmp": "rtmp://%s/a/b", "rtsp": "rtsp://%s/a", "srt": "srt://%s"} {
			m.Sh("weir channel add " + name + " --input " + fmt.Sprintf(form, s.at(name+" input")))
		}
		m.Sh("weir source add partner http://" + s.at("list") + "/partner.m3u")
		m.Sh(fmt.Sprintf("weir settings set alerts.to=http://%s/KEY alerts.heartbeat=http://%s/KEY", s.at("alerts"), s.at("heartbeat")))
		link := "http://127.0.0.1:8090" + regexp.MustCompile(`/s/\w+`).FindString(m.Sh("weir subscribers add ann"))
		m.Sh("mkdir -p /var/backups/weir; weir backup /var/backups/weir/state")
		node.Stop(syscall.SIGTERM)

		m.Sh(`rm -r /var/lib/weir; cp /mnt/clip.mp4 /mnt/library/shelved.mp4; cp /mnt/clip.mp4 /mnt/watch/dropped.mp4; cd /etc/weir; umask 077
			for key in pair cluster hook; do head -c 32 /dev/urandom | base64 > $key.key; done
			printf '[default]\naws_access_key_id = a\naws_secret_access_key = b\n' > s3.credentials`)
		bucket := "{endpoint: 'http://%s', bucket: weir, region: a, credentials_file: /etc/weir/s3.credentials}"
		parts := []any{small,
			fmt.Sprintf("origin: {backups: {dir: /mnt/copies, s3: "+bucket+"}}", s.at("bucket of snapshots")),
			fmt.Sprintf("origin: {peer: {origins: ['127.0.0.1:8082', '%s'], key_file: /etc/weir/pair.key}}", s.at("pair")),
			fmt.Sprintf("origin: {catalog: {guide: ['http://%s/epg.xml']}, vod: {library: /mnt/library, watch: /mnt/watch, settle: 1s}}", s.at("EPG")),
			fmt.Sprintf("origin: {drm: {key_server: {url: 'http://%s/cpix', systems: [widevine], widevine_url: 'https://drm.example/'}}}", s.at("DRM vendor")),
			fmt.Sprintf("origin: {channels: {own: {input: 'args: -i tcp://%s'}, sealed: {input: 'loop:/mnt/clip.mp4', encryption: cbcs}}}", s.at("FFmpeg's own input")),
			fmt.Sprintf("edge: {cluster: {join: ['%s'], secret_file: /etc/weir/cluster.key}}", s.at("cluster")),
			fmt.Sprintf("edge: {hooks: {authorize: 'http://%s/', secret_file: /etc/weir/hook.key}}", s.at("hook")),
			fmt.Sprintf("edge: {tokens: {key_sets: [{url: 'http://%s/keys'}]}}", s.at("key set")),
			fmt.Sprintf("edge: {tls: {acme: {names: [tv.example.com], agree_terms: true, ca: 'https://%s/dir'}}}\nports: {http: 8090}", s.at("CA")),
			fmt.Sprintf("edge: {cdn: {providers: [{name: far, kind: bunny, host: 'http://%s', key: aaaaaaaaaaaaaaaaaaaaaaaa, pull_key: [bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb]}]}}", s.at("CDN")),
		}
		withBucket := append(parts, fmt.Sprintf("origin: {store: {s3: "+bucket+"}}", s.at("bucket"))) // while that fails, no folder is read
		m.Configure(withBucket...)
		s.forget()
		m.Contains(m.Sh("weir restore /var/backups/weir/state --config /etc/weir/weir.yaml --state /var/lib/plain 2>&1"), "outputs of channels: news",
			"connections: hls, listed, own, rtmp, rtsp", "lists: partner", "alerts.to", "store.s3.bucket", "peer.origins")
		m.Contains(m.Run(m.Block("sh", "--trial")), "as a trial copy")
		m.Serve(withBucket...)
		use := func() (said string) {
			said, _ = m.Try(`weir alerts test; weir source refresh partner; weir snapshots make; weir cdn check far
				curl -sm 2 ` + link + `/live/sealed/index.m3u8; weir vod list`)
			return said
		}
		folders := func() (touched []string) {
			if copies, _ := os.ReadDir("/mnt/copies"); len(copies) > 0 {
				touched = append(touched, "backups.dir")
			}
			videos, _ := m.Try("weir vod list; weir vod jobs")
			for _, name := range []string{"shelved", "dropped"} {
				if strings.Contains(videos, name) {
					touched = append(touched, name)
				}
			}
			return touched
		}
		for range 2 {
			m.succeedsSoon("curl -sf " + link + "/live/news/index.m3u8")
			m.Contains(use(), "a trial copy reaches nothing")
			time.Sleep(3 * time.Second) // for what the steps have started
			status, _ := m.Try("weir status")
			m.Contains(status, "this is a trial copy")
			for _, port := range []string{"8082", "8091", "7946"} {
				if conn, err := net.Dial("tcp", "127.0.0.1:"+port); err == nil {
					m.Errorf("production's nodes can connect to port %s", port)
					conn.Close()
				}
			}
			m.Configure(parts...)
			m.Sh("weir restart")
		}
		m.refuses("weir backup /var/backups/weir/state", "is a trial copy")
		if reached := append(s.parts(true), folders()...); len(reached) > 0 {
			m.Fatalf("the trial copy has reached %q", reached)
		}

		m.Run(m.Block("sh", "promote"))
		calls := func(left ...string) {
			m.Eventually("production's calls", func() error {
				use()
				if got := s.parts(false); !slices.Equal(got, left) || len(left) > 0 && len(folders()) < 3 {
					return fmt.Errorf("it has not called %q, and has touched only %q", got, folders())
				}
				return nil
			})
		}
		calls("bucket")
		m.Configure(withBucket...)
		m.Sh("weir restart")
		calls()
	})
}

// On another machine, the trial copy of a joined origin calls neither its original nor the database, and admits no machine.
func TestATrialCopyStaysOutOfItsFleet(t *testing.T) {
	tier.Long(t)
	On(t, "docs/trial.md", func(m *Machine) {
		database := pgserver.Start(m).URL
		node := m.Serve("origin: {store: {keep_free: 16MiB}, drain: {delay: 0s}}")
		m.Sh("weir subscribers add ann; weir invite edge; echo '" + database + "' | weir store move --database -")
		m.succeedsSoon("weir fleet status | grep alive")
		m.Sh("weir backup /var/backups/weir")
		node.Stop(syscall.SIGTERM)

		s, other := &surroundings{m: m, called: map[string]bool{}}, m.Host("origin2")
		s.on("original", "10.0.0.1:8084")
		m.Configure("state: /var/lib/copy", "origin: {store: {keep_free: 16MiB}, drain: {delay: 0s}, database: 'postgres://weir@"+s.on("database", "10.0.0.1:5432")+"/weir'}")
		const config = " --config /etc/weir/weir.yaml"
		other.Sh("weir restore /var/backups/weir --trial" + config)
		node = other.Start("weir serve" + config)
		m.Contains(other.Sh("WEIR_STATE=/var/lib/copy weir subscribers list"), "ann")
		status, _ := other.Try("WEIR_STATE=/var/lib/copy weir status")
		m.Contains(status, "this is a trial copy", "refuses changes")
		if conn, err := tls.Dial("tcp", "10.0.0.2:8084", &tls.Config{InsecureSkipVerify: true}); err == nil {
			m.Error("production's machines can open a tunnel")
			conn.Close()
		}
		node.Stop(syscall.SIGTERM)
		if reached := s.parts(true); len(reached) > 0 {
			m.Fatalf("the trial copy has reached %q", reached)
		}

		m.Contains(other.Sh("weir promote 2>&1"+config), "writes to its database", "among the joined machines")
		other.Start("weir serve" + config)
		if left := s.parts(false); len(left) > 0 {
			m.Errorf("production has not called %q", left)
		}
	})
}
