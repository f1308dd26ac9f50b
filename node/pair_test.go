package node

import (
	"context"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/internal/protocol/api"
	"weir/internal/transport/web"
	"weir/node/config"
	"weir/node/operations/admin"
)

const (
	pairKey     = "the-key-of-the-pair-of-origins-no-1"
	nextPairKey = "the-key-of-the-pair-of-origins-no-2"
)

// patiently gives the other origin a minute for its report, where an origin allows a second. So it is away only when it
// refuses connections, however slow the machine is.
func patiently(peer web.Handler) web.Handler {
	return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		if !strings.HasSuffix(req.Path, "/report") {
			return peer.Serve(ctx, req)
		}
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
		defer cancel()
		resp, err := peer.Serve(ctx, req)
		if err != nil {
			return nil, err
		}
		defer resp.Close()
		text, err := web.ReadAll(ctx, resp.Body, 1<<20)
		if err != nil {
			return nil, err
		}
		return web.NewResponse(resp.Status, web.Bytes(text)), nil
	})
}

// A pairSite is the place of one origin of a pair. It has an address before the origin starts, and keeps it over
// restarts.
type pairSite struct {
	operator
	dir     string
	store   string // further keys of it
	ingest  string // likewise
	more    string // a further line of the config
	front   net.Listener
	origins []string               // of both sites
	target  atomic.Pointer[string] // the origin's peer.listen; nil: it does not run
	delay   atomic.Int64           // of each piece that the origin receives

	toPeer func(web.Handler) web.Handler // takes the place of patiently; nil: nothing does
}

func newPairSites(t *testing.T) (a, b *pairSite) {
	a, b = &pairSite{}, &pairSite{}
	var relays sync.WaitGroup
	t.Cleanup(relays.Wait)
	for _, s := range []*pairSite{a, b} {
		ln, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { ln.Close() })
		s.t, s.dir, s.front = t, t.TempDir(), ln
		a.origins = append(a.origins, ln.Addr().String())
		relays.Go(func() {
			for c, err := ln.Accept(); err == nil; c, err = ln.Accept() {
				relays.Go(func() { s.relay(c) })
			}
		})
	}
	b.origins = a.origins
	return a, b
}

func (s *pairSite) relay(in net.Conn) {
	defer in.Close()
	target := s.target.Load()
	if target == nil {
		return
	}
	out, err := net.Dial("tcp", *target)
	if err != nil {
		return
	}
	var back sync.WaitGroup
	defer back.Wait()
	defer out.Close()
	back.Go(func() { _, _ = io.Copy(in, out); in.Close() })
	for buf := make([]byte, 256<<10); err == nil; {
		var n int
		n, err = in.Read(buf)
		if n > 0 {
			time.Sleep(time.Duration(s.delay.Load()))
			_, err = out.Write(buf[:n])
		}
	}
}

// load reads the config, which is the same text at both sites.
func (s *pairSite) load() (*config.Origin, error) {
	c, _, err := config.LoadOrigin(filepath.Join(s.dir, "origin.yaml"))
	return c, err
}

func (s *pairSite) write(name string, lines ...string) {
	s.t.Helper()
	if err := os.WriteFile(filepath.Join(s.dir, name), []byte(strings.Join(lines, "\n")+"\n"), 0o600); err != nil {
		s.t.Fatal(err)
	}
}

func (s *pairSite) start(key string) {
	s.t.Helper()
	s.write("peer.key", key)
	s.write("admin.token", adminToken)
	s.write("origin.yaml", "listen: 127.0.0.1:0", "ingest: {listen: 127.0.0.1:0"+s.ingest+"}", "admin: {listen: 127.0.0.1:0, token_file: admin.token}",
		"peer: {listen: 127.0.0.1:0, origins: ["+strings.Join(s.origins, ", ")+"], key_file: peer.key}",
		"store: {memory: 64MiB"+s.store+"}", "encoder: {hardware: off, channels_file: channels.json}", "drain: {delay: 0s}", s.more)
	c, err := s.load()
	if err != nil {
		s.t.Fatal(err)
	}
	o, log := Options[config.Origin]{Config: c, Reread: s.load, toPeer: patiently}, &record{}
	o.Log = log.logger()
	if s.toPeer != nil {
		o.toPeer = s.toPeer
	}
	n, err := NewOrigin(o)
	if err != nil {
		s.t.Fatal(err)
	}
	s.target.Store(new(n.Addrs().Peers))
	s.running = start(s.t, n, log, nil)
	s.t.Cleanup(func() { s.target.Store(nil) })
	if s.Client, err = api.New(api.Options{URL: "http://" + n.Addrs().Admin, Token: adminToken, Kind: "origin"}); err != nil {
		s.t.Fatal(err)
	}
}

func (s *pairSite) halt() {
	s.t.Helper()
	s.target.Store(nil)
	s.stop()
	if err := s.wait(s.t); err != nil {
		s.t.Fatal(err)
	}
}

func (s *pairSite) reloadKeys(keys ...string) {
	s.t.Helper()
	s.write("peer.key", keys...)
	if done, err := s.running.Reload(); err != nil || !slices.Equal(done.Live, []string{"peer.key_file"}) {
		s.t.Fatalf("%+v, %v", done, err)
	}
}

func (s *pairSite) readiness() (code int, status admin.Status) {
	s.t.Helper()
	code, body := ask(s.t, "GET", "http://"+s.Addrs().Admin+"/-/ready")
	if err := json.Unmarshal([]byte(body), &status); err != nil || status.Peer == nil {
		s.t.Fatalf("%s: %v", body, err)
	}
	return code, status
}

// becomes waits until the origin is ready, stands so with its peer, and has these warnings; none: no warning.
func (s *pairSite) becomes(state string, warnings ...string) {
	s.t.Helper()
	eventually(s.t, state+" "+strings.Join(warnings, "; "), func() bool {
		code, status := s.readiness()
		all := strings.Join(status.Warnings, "\n")
		missing := slices.ContainsFunc(warnings, func(w string) bool { return !strings.Contains(all, w) })
		return code == http.StatusOK && status.Peer.State == state && !missing && (all == "") == (len(warnings) == 0)
	})
}

// A load balancer sends no viewer to an origin that has less than the other has shown, and keeps one whose peer is away.
func TestAnOriginOfAPairIsReadyWhenItHasCaughtUp(t *testing.T) {
	t.Parallel()
	a, b := newPairSites(t)
	a.start(pairKey)
	a.becomes("away", "the other origin is away")
	pushClip(t, a.Addrs().Ingest, "", "c")
	var want api.Channel
	eventually(t, "the clip is published", func() bool {
		want, _ = a.Channel(t.Context(), "c")
		return len(want.Renditions) == 1 && want.Renditions[0].Last-want.Renditions[0].First == 3
	})

	b.delay.Store(int64(20 * time.Millisecond))
	b.start(pairKey)
	eventually(t, "the second origin is ready", func() bool { code, _ := b.readiness(); return code == http.StatusOK })
	got, err := b.Channel(t.Context(), "c")
	if err != nil || len(got.Renditions) != 1 || got.Renditions[0].Last != want.Renditions[0].Last {
		t.Errorf("ready with %+v, %v; the other has %+v", got.Renditions, err, want.Renditions)
	}
	b.delay.Store(0)
	a.becomes("in_sync")
	b.becomes("in_sync")

	path := "/live/c/" + want.Renditions[0].Name + "/index.m3u8"
	_, shown := ask(t, "GET", "http://"+a.Addrs().Viewers+path)
	if code, _ := ask(t, "GET", "http://"+b.Addrs().Viewers+"/live/none/index.m3u8"); code != http.StatusNotFound { // by way of the first
		t.Errorf("a channel that neither has: %d", code)
	}
	a.halt()
	b.becomes("away", "the other origin is away")
	lines := strings.Split(strings.TrimSpace(shown), "\n")
	if code, list := ask(t, "GET", "http://"+b.Addrs().Viewers+path); code != http.StatusOK || !strings.Contains(list, lines[len(lines)-1]) {
		t.Errorf("%d\n%s\nthe first origin had shown\n%s", code, list, shown)
	}
}

func TestAPairNamesAWrongKeyAndChangesItsKeyByReloads(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	a, b := newPairSites(t)
	a.start(pairKey)
	b.start("some-other-key-of-some-other-pair")
	for _, s := range []*pairSite{a, b} {
		s.becomes("away", "has another key", "connects with another key", "peer.key_file")
	}
	for _, step := range []struct {
		at   *pairSite
		keys []string
	}{{b, []string{pairKey}}, {a, []string{pairKey, nextPairKey}}, {b, []string{pairKey, nextPairKey}}, {a, []string{nextPairKey}}, {b, []string{nextPairKey}}} {
		step.at.reloadKeys(step.keys...)
		a.becomes("in_sync")
		b.becomes("in_sync")
	}
	b.reloadKeys(pairKey)
	a.becomes("away", "has another key")
	if log := a.log.String() + b.log.String(); strings.Contains(log, pairKey) {
		t.Error("the log has the key")
	}
}

// Whichever origin the operator asks, both run the same encoders, also after one was down.
func TestBothOriginsRunAnAddedChannel(t *testing.T) {
	tier.Long(t)
	tier.Need(t, "ffmpeg")
	a, b := newPairSites(t)
	both := func(want string) {
		t.Helper()
		a.sees(want)
		b.sees(want)
	}
	a.write("channels.json", `{"odd": {"input": "test", "key_of_a_later_release": 1}}`)
	a.start(pairKey)
	b.start(pairKey)
	b.becomes("in_sync", "added channel odd cannot be encoded on this origin: key_of_a_later_release")
	if code := say(t, "PUT", "http://"+a.Addrs().Admin+api.ChannelsPath+"/c/encoder", adminToken, `{"input": "test:160x90"}`, nil); code != http.StatusOK {
		t.Fatalf("the channel is not added: %d", code)
	}
	both("live, on_air")
	eventually(t, "both list the channel", func() bool { // a command waits only for a follower that is in sync
		return !slices.ContainsFunc([]*pairSite{a, b}, func(s *pairSite) bool {
			c, _ := s.Channel(t.Context(), "c")
			return len(c.Renditions) == 0 || c.Renditions[0].Last == 0
		})
	})
	b.does(b.End, "ended, stopped")
	both("ended, stopped")
	if _, err := a.Resume(t.Context(), "c"); err != nil {
		t.Fatal(err)
	}
	eventually(t, "both encoders start again", func() bool {
		return !slices.ContainsFunc([]*pairSite{a, b}, func(s *pairSite) bool {
			c, _ := s.Channel(t.Context(), "c")
			return c.State != "live" || c.Encoder == nil || c.Encoder.State == "stopped"
		})
	})
	if n := strings.Count(b.log.String(), "key_of_a_later_release"); n != 1 {
		t.Errorf("the unusable channel is logged %d times", n)
	}

	b.halt()
	if _, err := a.Remove(t.Context(), "c"); err != nil {
		t.Fatal(err)
	}
	b.start(pairKey)
	b.becomes("in_sync", "added channel odd")
	eventually(t, "the channel is removed at both", func() bool {
		c, err := b.Channel(t.Context(), "c")
		return err != nil || states(c) == "removed"
	})
	eventually(t, "the file follows the other origin's change", func() bool { // which is in force before it is written there
		text, err := os.ReadFile(filepath.Join(b.dir, "channels.json"))
		return err == nil && !strings.Contains(string(text), `"c"`)
	})
}
