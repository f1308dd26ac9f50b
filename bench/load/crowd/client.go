package crowd

import (
	"bufio"
	"crypto/rand"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	mathrand "math/rand/v2"
	"net/netip"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"weir/token"
)

// A client is a process that holds the viewers' ends of some connections. It reads this description
// as its first line, obeys the process that started it, and ends with it.
type client struct {
	To       string // host:port
	Protocol Protocol
	Path     string
	Key      []byte // signs a token for each viewer; nil: Path is requested as it is
	From     string // the first of the addresses that it connects from
	Froms    int    // how many there are, one after the other
	Count    int    // connections
	Askers   int    // requests at a time
	Polled   bool   // all viewers act at once, so none may block a thread
}

// The commands to a client, one a line.
const (
	sayOpen    = "open"    // open all connections and make a request on each
	sayAsk     = "ask"     // make requests on some, for the duration that follows
	sayCount   = "count"   // count those that are still open
	sayWatch   = "watch"   // begin to make requests on all, at a steady rate
	sayPlay    = "play"    // begin to play a low-latency channel on all
	sayStop    = "stop"    // end either, and report on it
	sayTickets = "tickets" // connect each viewer once, for a session ticket
	sayPrepare = "prepare" // compute each viewer's ClientHello
	sayStorm   = "storm"   // send them all at once, and make a request on each connection
)

// A result is a client's response, as a line of JSON; more follow until one is Over.
type result struct {
	Over    bool
	Error   string         `json:",omitempty"` // one of the errors
	Held    int            `json:",omitempty"`
	Alive   int            `json:",omitempty"`
	Errors  int64          `json:",omitempty"`
	Times   times          `json:",omitempty"`
	Shaken  int            `json:",omitempty"` // handshakes that succeeded
	Resumed int            `json:",omitempty"` // of them
	Parts   map[int64]part `json:",omitempty"` // by the time of publication, in Unix nanoseconds
}

// A part says how many players got one part, and how long after its publication the last one did.
type part struct {
	Players int
	Arrived time.Duration // in the player's socket
	Read    time.Duration // and decrypted by the player
}

func (a *result) fail(err error) {
	a.Errors++
	a.Error = err.Error()
}

func (a *result) addPart(published int64, p part) {
	if a.Parts == nil {
		a.Parts = map[int64]part{}
	}
	was := a.Parts[published]
	a.Parts[published] = part{was.Players + p.Players, max(was.Arrived, p.Arrived), max(was.Read, p.Read)}
}

func sum(results []result) (all result) {
	for _, a := range results {
		all.Held += a.Held
		all.Alive += a.Alive
		all.Errors += a.Errors
		all.Shaken += a.Shaken
		all.Resumed += a.Resumed
		all.Times.merge(a.Times)
		if a.Error != "" {
			all.Error = a.Error
		}
		for published, p := range a.Parts {
			all.addPart(published, p)
		}
	}
	return all
}

// Hold is a client's process: it does what the lines of in say until they end, and responds on out.
func Hold(in io.Reader, out io.Writer) error {
	lines, answer := bufio.NewScanner(in), json.NewEncoder(out)
	lines.Scan()
	h, err := newHolder(lines.Bytes())
	if err != nil {
		return err
	}
	if h.Polled {
		// Half of the machine is the server's, and a collection would be measured as its delay.
		runtime.GOMAXPROCS(max(runtime.GOMAXPROCS(0)/2, 1))
		debug.SetGCPercent(200)
	}
	for lines.Scan() {
		word, rest, _ := strings.Cut(lines.Text(), " ")
		var a result
		switch word {
		case sayOpen:
			a = h.open(h.join, func(held int) { _ = answer.Encode(result{Held: held}) })
		case sayTickets:
			h.tickets = make([]tls.ClientSessionCache, h.Count)
			a = h.open(h.fetchTicket, func(held int) { _ = answer.Encode(result{Held: held}) })
		case sayAsk:
			d, err := time.ParseDuration(rest)
			if err != nil {
				return err
			}
			a = h.askOn(d)
		case sayCount:
			a = h.alive()
		case sayWatch:
			h.begin(h.watch)
		case sayPlay:
			h.begin(new(channel).play)
		case sayPrepare:
			h.prepare()
		case sayStop, sayStorm:
			a = h.activity.finish()
		default:
			return fmt.Errorf("%q is nothing that a client does", word)
		}
		a.Over = true
		if err := answer.Encode(a); err != nil {
			return err
		}
	}
	return nil
}

// A holder has the connections. Each asker has every n-th of them to itself.
type holder struct {
	client
	to       netip.AddrPort
	from     netip.Addr
	header   *header
	key      token.Key
	viewers  []*viewer // nil: never connected
	tickets  []tls.ClientSessionCache
	activity *activity
}

func newHolder(description []byte) (h *holder, err error) {
	h = &holder{}
	if err = json.Unmarshal(description, &h.client); err != nil {
		return nil, fmt.Errorf("read what this client is to do: %w", err)
	}
	if h.to, err = netip.ParseAddrPort(h.To); err != nil {
		return nil, err
	}
	if h.from, err = netip.ParseAddr(h.From); err != nil {
		return nil, err
	}
	h.viewers, h.header = make([]*viewer, h.Count), newHeader(h.To, browserFields)
	if h.Protocol == Plain {
		h.header = newHeader(h.To, [][2]string{{"User-Agent", "weir-bench"}, {"Accept", "*/*"}})
	}
	if h.Key != nil {
		h.key, err = token.ParseKey(keyID, token.ES256, h.Key)
	}
	return h, err
}

// signed returns path behind a new viewer's token.
func signed(key token.Key, path string) (string, error) {
	raw, err := token.Sign(key, token.Claims{Subject: rand.Text(), Expires: time.Now().Add(24 * time.Hour), Paths: []string{"/live/"}})
	return token.PathPrefix + raw + path, err
}

// viewer returns the i-th viewer, not connected. One that was connected before keeps its token.
func (h *holder) viewer(i int) (v *viewer, err error) {
	v = &viewer{socket: socket{fd: -1}, path: h.Path, header: h.header}
	v.rw = &v.socket
	if was := h.viewers[i]; was != nil {
		v.path = was.path
	} else if h.Key != nil {
		v.path, err = signed(h.key, h.Path)
	}
	h.viewers[i] = v
	return v, err
}

func (h *holder) connect(i int) error {
	return h.viewers[i].connect(after(h.from, i%h.Froms), h.to, h.Polled)
}

// ticketsOf returns the session cache of the i-th viewer. Every viewer has one: browsers ask for
// tickets, and crypto/tls does so only with a cache.
func (h *holder) ticketsOf(i int) tls.ClientSessionCache {
	if h.tickets != nil && h.tickets[i] != nil {
		return h.tickets[i]
	}
	return tls.NewLRUClientSessionCache(1)
}

// join connects the i-th viewer and makes its first request.
func (h *holder) join(i int, buf []byte) error {
	v, err := h.viewer(i)
	if err != nil {
		return err
	}
	if err := h.connect(i); err != nil {
		return err
	}
	v.wait(patience)
	if h.Protocol != Plain {
		if err := v.handshake(&v.socket, h.Protocol, h.ticketsOf(i)); err != nil {
			return err
		}
	}
	return v.ask(buf)
}

// open calls join for all viewers, and stops at errors.
func (h *holder) open(join func(i int, buf []byte) error, progress func(held int)) result {
	var held atomic.Int64
	done := make(chan result)
	go func() {
		done <- h.each(func(g int, buf []byte, a *result) {
			for i := g; i < h.Count; i += h.Askers {
				if err := join(i, buf); err != nil {
					a.fail(fmt.Errorf("connection %d of %d: %w", held.Load()+1, h.Count, err))
					return
				}
				a.Held++
				held.Add(1)
			}
		})
	}()
	tick := time.NewTicker(time.Second / 2)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			progress(int(held.Load()))
		case a := <-done:
			return a
		}
	}
}

// each runs f for all askers at once, and returns the sum of their results.
func (h *holder) each(f func(g int, buf []byte, a *result)) result {
	results := make([]result, h.Askers)
	var all sync.WaitGroup
	for g := range h.Askers {
		all.Go(func() { f(g, make([]byte, maxBody), &results[g]) })
	}
	all.Wait()
	return sum(results)
}

// askOn asks on connections picked at random, for a time.
func (h *holder) askOn(d time.Duration) result {
	end := time.Now().Add(d)
	return h.each(func(g int, buf []byte, a *result) {
		mine := (h.Count - g + h.Askers - 1) / h.Askers
		for now := time.Now(); mine > 0 && now.Before(end); now = time.Now() {
			v := h.viewers[g+mathrand.IntN(mine)*h.Askers]
			if v.fd < 0 {
				continue
			}
			if err := v.ask(buf); err != nil {
				a.fail(err)
				_ = v.Close()
			} else {
				a.Times.add(time.Since(now))
			}
		}
	})
}

// alive counts the connections that are still open. Over TLS an open socket does not show that the
// server has kept its keys and its header table, so each has to answer a request.
func (h *holder) alive() result {
	return h.each(func(g int, buf []byte, a *result) {
		for i := g; i < h.Count; i += h.Askers {
			switch v := h.viewers[i]; {
			case v == nil || v.fd < 0:
			case h.Protocol == Plain:
				if v.silent() {
					a.Alive++
				}
			default:
				if err := v.ask(buf); err != nil {
					a.fail(err)
				} else {
					a.Alive++
				}
			}
		}
	})
}
