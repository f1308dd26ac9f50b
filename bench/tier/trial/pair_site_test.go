package trial

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"weir/bench/fixture/commandauth"
	"weir/bench/fixture/testport"
	"weir/bench/tier"
	"weir/origin"
)

const (
	target = 2 * time.Second // the target duration of all channels
	window = 20 * time.Second
	// patience bounds the wait for what takes a few seconds on a quiet machine.
	patience = 45 * time.Second
	peerKey  = "trial-peer-key-0123456789abcdef0123456789abcdef\n"
)

// A site is two origins, an edge before them, and two encoders for each channel. All that they say
// to each other goes through relays; the judges reach them directly.
type site struct {
	testing.TB
	plan      plan
	logs      string // a folder
	began     time.Time
	client    *http.Client
	port      func() string
	origins   [2]*originHost
	edge      string // base URL
	encoders  []*encoder
	ffmpegs   uint8 // how many were started
	record    *record
	abandoned bool      // a wait has failed
	healed    time.Time // when the last split ended
}

// An originHost is an origin's machine.
type originHost struct {
	*process
	name                      string
	binary, config            string
	view, ingest, admin, peer string // where it listens
	fromEdge, fromPeer        *relay
	ways                      []*relay // all that lead to it
	// forgot counts how often it was ended or frozen in a split, or ended or unwatched while that was listed.
	// Its viewers have left, and it may return with the other's segments.
	forgot    atomic.Int32
	unwatched atomic.Bool // the judges do not ask it: it takes them for viewers
}

// newSite starts everything, and returns when every push arrives.
func newSite(t testing.TB, p plan, logs string) *site {
	second := binary
	if p.skew != 0 {
		second = buildSkewed(t, p.skew)
	}
	s := &site{TB: t, plan: p, logs: logs, began: time.Now(), port: testport.Loopback(t, 24),
		client: &http.Client{Timeout: 15 * time.Second, Transport: &http.Transport{MaxIdleConnsPerHost: 32}}}
	s.record = newRecord(s.began)
	t.Cleanup(s.client.CloseIdleConnections)
	dir := t.TempDir()
	write := func(name, text string) string {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return filepath.Join(dir, name)
	}
	write("peer.key", peerKey)
	for i := range s.origins {
		o := &originHost{name: fmt.Sprint("origin", i+1), binary: binary, view: s.port(), ingest: s.port(), admin: s.port(), peer: s.port()}
		o.fromEdge, o.fromPeer = s.wayTo(o, o.view), s.wayTo(o, o.peer)
		s.origins[i] = o
	}
	s.origins[1].binary = second
	for _, c := range p.channels {
		s.addEncoders(c)
	}
	for i, o := range s.origins {
		o.config = write(o.name+".yaml", s.originConfig(i))
		s.startOrigin(o)
	}
	view, admin := s.port(), s.port()
	s.edge = "http://" + view
	s.start("edge", exec.Command(binary, "edge", "--config", write("edge.yaml", fmt.Sprintf(
		"listen: %s\norigins: [http://%s, http://%s]\ncache: {memory: 64MiB}\nadmin: {listen: %s}\n",
		view, s.origins[0].fromEdge.addr, s.origins[1].fromEdge.addr, admin))))
	s.await("the origins are ready", s.paired)
	if p.skew.Abs() > 5*time.Second { // below, origins do not warn
		s.await("the origins warn of their clocks", s.warnsOfClocks)
	}
	for _, name := range []string{"a", "b"} {
		for _, e := range s.encoders {
			if e.name == name {
				s.startEncoder(e)
			}
		}
		time.Sleep(p.phase)
	}
	s.await("every push arrives", s.whole)
	return s
}

func (s *site) wayTo(o *originHost, listener string) *relay {
	r := newRelay(s.TB, s.port(), listener)
	o.ways = append(o.ways, r)
	return r
}

func (s *site) originConfig(i int) string {
	o := s.origins[i]
	text := fmt.Sprintf("listen: %s\ningest: {listen: %s}\nadmin: {listen: %s}\n", o.view, o.ingest, o.admin)
	more := ""
	if s.plan.disk[i] {
		text += fmt.Sprintf("store: {dir: %s, keep_free: 16MiB}\n", o.name)
		more = ", dvr: 1h"
	}
	if s.plan.prefer {
		more += ", encoders: [a, b], return_after: 4s"
	}
	if !s.plan.strangers {
		text += fmt.Sprintf("peer: {listen: %s, origins: [%s], key_file: peer.key}\n", o.peer, s.origins[1-i].fromPeer.addr)
	}
	return text + fmt.Sprintf("channels: {defaults: {target_duration: %v, window: %v%s}}\n", target, window, more)
}

// startOrigin returns when the origin listens.
func (s *site) startOrigin(o *originHost) {
	o.process = s.start(o.name, exec.Command(o.binary, "origin", "--config", o.config))
	s.await(o.name+" listens", func() error {
		c, err := net.Dial("tcp", o.view)
		if err == nil {
			_ = c.Close()
		}
		return err
	})
	for _, r := range o.ways {
		r.open()
	}
}

// endOrigin returns when the origin has ended.
func (s *site) endOrigin(o *originHost, sig syscall.Signal) {
	s.end(o.process, sig)
	for _, r := range o.ways {
		r.refuse()
	}
}

// paired returns why the origins are not both ready and in step.
func (s *site) paired() error {
	for _, o := range s.origins {
		var ready struct {
			Peer struct{ State origin.PeerState }
		}
		if err := s.ask(o, "/-/ready", &ready); err != nil {
			return err
		}
		if !s.plan.strangers && ready.Peer.State != origin.PeerInSync {
			return fmt.Errorf("%s says of its peer %q", o.name, ready.Peer.State)
		}
	}
	for _, c := range s.plan.channels {
		one, _ := s.stream(s.origins[0], c.name)
		if two, _ := s.stream(s.origins[1], c.name); one.Role == "leader" && two.Role == "leader" {
			return fmt.Errorf("both lead %s", c.name)
		}
	}
	return nil
}

// whole returns why the site could not bear the next fault.
func (s *site) whole() error {
	if err := s.paired(); err != nil {
		return err
	}
	for _, e := range s.encoders {
		for o := range e.ways {
			info, err := s.stream(o, e.channel.name)
			if err != nil {
				return err
			}
			healthy := func(x origin.EncoderInfo) bool { return x.Name == e.name && !x.Remote && x.Health == "healthy" }
			if !s.plan.strangers && !slices.ContainsFunc(info.Encoders, healthy) {
				return fmt.Errorf("%s does not find %v healthy: %+v", o.name, e, info.Encoders)
			}
		}
	}
	return nil
}

// stream returns what an origin says of a channel.
func (s *site) stream(o *originHost, channel string) (origin.StreamInfo, error) {
	var all []origin.StreamInfo
	err := s.ask(o, "/debug/streams", &all)
	for _, info := range all {
		if info.Channel == channel {
			return info, nil
		}
	}
	return origin.StreamInfo{}, errors.Join(fmt.Errorf("%s has no channel %s", o.name, channel), err)
}

func (s *site) ask(o *originHost, path string, answer any) error {
	body, err := s.get(s.Context(), "http://"+o.admin+path)
	if err != nil {
		return fmt.Errorf("%s%s: %w", o.name, path, err)
	}
	return json.Unmarshal(body, answer)
}

// get returns the body of a 200 answer.
func (s *site) get(ctx context.Context, url string) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	commandauth.Show(req)
	resp, err := s.client.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, 64<<20))
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %.300s", resp.Status, strings.Join(strings.Fields(string(body)), " "))
	}
	return body, err
}

// await waits for a condition. If it does not come, that is a finding, and the trial is over.
func (s *site) await(what string, why func() error) bool {
	var err error
	for end := time.Now().Add(patience); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		if s.abandoned {
			return false
		}
		if err = why(); err == nil {
			return true
		}
	}
	s.abandoned = true
	s.record.find(recovers, "%s: not within %v: %v", what, patience, err)
	return false
}

// A process is a child of the test, and ends with it.
type process struct {
	name  string
	cmd   *exec.Cmd
	done  chan struct{} // closed when it has ended
	ended atomic.Bool   // by the test
}

// start runs a command, which adds what it says to the log of that name.
func (s *site) start(name string, cmd *exec.Cmd) *process {
	log, err := os.OpenFile(filepath.Join(s.logs, name+".log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		s.Fatal(err)
	}
	defer log.Close()
	fmt.Fprintf(log, "---- %s: %s\n", s.record.clock(time.Now()), strings.Join(cmd.Args, " "))
	cmd.Stderr, cmd.SysProcAttr = log, tier.Leash()
	if err := cmd.Start(); err != nil {
		s.Fatal(err)
	}
	p := &process{name: name, cmd: cmd, done: make(chan struct{})}
	go func() {
		defer close(p.done)
		if err := cmd.Wait(); !p.ended.Load() {
			s.record.find(runs, "%s ended by itself: %v", name, err)
		}
	}()
	s.Cleanup(func() { s.end(p, syscall.SIGKILL) })
	return p
}

// end returns when a signal has ended a process.
func (s *site) end(p *process, sig syscall.Signal) {
	p.ended.Store(true)
	p.signal(sig)
	select {
	case <-p.done:
	case <-time.After(patience):
		s.record.find(recovers, "%s did not end within %v of signal %q", p.name, patience, sig)
		p.signal(syscall.SIGKILL)
		<-p.done
	}
}

func (p *process) signal(sig syscall.Signal) { _ = p.cmd.Process.Signal(sig) } // it may have ended
