package drm

import (
	"bufio"
	"bytes"
	"context"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench/fixture/keyserver"
	"weir/internal/media"
	"weir/internal/storage/records"
)

const news, sintel = "/live/news", "/vod/sintel"

// A site has the records, the secret and the key server that its origins share.
type site struct {
	*testing.T
	records *records.DB
	file    string
	server  keyserver.Server
	instead atomic.Pointer[http.HandlerFunc] // responds for the server
	alone   atomic.Bool                      // origins have not heard their peer

	mu  sync.Mutex
	log bytes.Buffer
}

func atSite(t *testing.T, f func(*site)) {
	synctest.Test(t, func(t *testing.T) {
		db, err := records.Open(records.Options{})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { time.Sleep(2 * time.Minute); db.Close() })
		f(&site{T: t, records: db, file: filepath.Join(t.TempDir(), "drm.secret")})
	})
}

func (s *site) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.log.Write(p)
}

func (s *site) logged() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.log.String()
}

// withVendor is a change of the settings.
func (s *site) withVendor(c *Settings) {
	c.Server = &Server{URL: &url.URL{Scheme: "http", Host: "127.0.0.1:1"}, Header: "Authorization", Value: keyserver.Authorization, Timeout: 3 * time.Second,
		Systems: []string{Widevine, PlayReady, FairPlay}, Licenses: map[string]string{Widevine: "https://drm.example/widevine"},
		dial: func(context.Context, string, string) (net.Conn, error) {
			ours, theirs := net.Pipe()
			go s.serve(theirs)
			return ours, nil
		}}
}

func (s *site) serve(c net.Conn) {
	defer c.Close()
	req, err := http.ReadRequest(bufio.NewReader(c))
	if err != nil {
		return
	}
	body, _ := io.ReadAll(req.Body)
	req.Body = io.NopCloser(bytes.NewReader(body))
	w := httptest.NewRecorder()
	if h := s.instead.Load(); h != nil {
		(*h)(w, req)
	} else {
		s.server.ServeHTTP(w, req)
	}
	_ = w.Result().Write(c)
}

// A machine is a running origin.
type machine struct {
	*site
	*Keys
	settings atomic.Pointer[Settings]
	stop     func()
}

// start runs an origin on which the channel news has cbcs, with keys that rotate each minute.
func (s *site) start(changes ...func(*Settings)) *machine {
	m := &machine{site: s}
	m.settings.Store(&Settings{Rotate: time.Minute, Layout: One, Guarded: true, Secret: SecretFile{Name: s.file, Make: true, Read: func(name string) (string, error) {
		text, err := os.ReadFile(name)
		return strings.TrimSpace(string(text)), err
	}}})
	m.reload(changes...)
	var err error
	m.Keys, err = New(Options{Settings: m.settings.Load, Records: s.records, Sync: func(context.Context) error { return nil }, HasMetPeer: func() bool { return !s.alone.Load() },
		Channels: func(context.Context) map[string]media.Scheme { return map[string]media.Scheme{news: media.CBCS} },
		Keeps:    func(string) time.Duration { return 30 * time.Minute }, Log: slog.New(slog.NewTextHandler(s, nil))})
	if err != nil {
		s.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { _ = m.Keys.Run(ctx) })
	m.stop = func() { cancel(); running.Wait() }
	s.Cleanup(m.stop)
	time.Sleep(time.Second)
	return m
}

func (m *machine) reload(changes ...func(*Settings)) {
	c := *m.settings.Load()
	for _, change := range changes {
		change(&c)
	}
	m.settings.Store(&c)
}

// key returns the key of a title in cbcs. A channel's is that for now unless a date is given.
func (m *machine) key(title string, kind media.TrackType, date ...time.Time) *media.Key {
	m.Helper()
	date = append(date, time.Now())
	if title == sintel {
		date[0] = time.Time{}
	}
	key, _, err := m.InUse(m.Context(), title, media.CBCS, kind, date[0])
	if err != nil {
		m.Fatalf("%s: %v\n%s", title, err, m.logged())
	}
	return key
}

// refuses fails unless a title has no key.
func (m *machine) refuses(title string) {
	m.Helper()
	if key, _, err := m.InUse(m.Context(), title, media.CBCS, media.HD, time.Now()); key != nil || err == nil {
		m.Fatalf("%s has a key", title)
	}
}

// warns fails unless the warnings have all these words; none: there is no warning.
func (m *machine) warns(words ...string) {
	m.Helper()
	all := strings.Join(m.Warnings().Texts(), "\n")
	for _, w := range words {
		if !strings.Contains(all, w) {
			m.Errorf("no %q in the warnings: %s", w, all)
		}
	}
	if len(words) == 0 && all != "" {
		m.Error(all)
	}
}

// A history has the keys that segments of news were published with.
type history map[time.Time]*media.Key

// watch adds a segment each second for a while, and returns how many new keys they have. All origins must agree.
func (h history) watch(d time.Duration, all ...*machine) (changes int) {
	all[0].Helper()
	last := all[0].key(news, media.HD)
	for end := time.Now().Add(d); time.Now().Before(end); {
		time.Sleep(time.Second)
		key := all[0].key(news, media.HD)
		h[time.Now()] = key
		if key.KeyID != last.KeyID {
			last, changes = key, changes+1
		}
	}
	h.holds(all...)
	return changes
}

// holds fails unless each segment still has its key on these origins.
func (h history) holds(all ...*machine) {
	for _, m := range all {
		m.Helper()
		for date, want := range h {
			if key := m.key(news, media.HD, date); key.KeyID != want.KeyID || key.Secret != want.Secret || key.IV != want.IV {
				m.Fatalf("the segment of %v had key %v, and now has %v", date, want.KeyID, key.KeyID)
			}
			if key, err := m.ByID(m.Context(), news, media.CBCS, media.HD, want.KeyID); key == nil {
				m.Fatalf("the init segment of %v has no key: %v", date, err)
			}
		}
	}
}
