package crowd

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/net/http2/hpack"
)

// holderOf returns a client of so many polled viewers for net/http's server, which is a second opinion
// on what the client sends.
func holderOf(t *testing.T, count, table int, handler http.HandlerFunc) *holder {
	t.Helper()
	s := httptest.NewUnstartedServer(handler)
	s.EnableHTTP2, s.Config.HTTP2 = true, &http.HTTP2Config{MaxDecoderHeaderTableSize: table}
	s.StartTLS()
	t.Cleanup(s.Close)
	description, _ := json.Marshal(client{To: s.Listener.Addr().String(), Protocol: HTTP2, Path: "/index.m3u8",
		From: "127.0.0.1", Froms: 1, Count: count, Askers: 1, Polled: true})
	h, err := newHolder(description)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		for _, v := range h.viewers {
			if v != nil {
				_ = v.Close()
			}
		}
	})
	return h
}

func openAll(t *testing.T, h *holder) {
	t.Helper()
	if a := h.open(h.join, func(int) {}); a.Held != h.Count {
		t.Fatal(a.Error)
	}
}

func TestStringsAreCodedAsHPACKSays(t *testing.T) {
	for c := range 256 {
		s := strings.Repeat(string([]byte{'a', byte(c)}), c)
		fields, err := hpack.NewDecoder(0, nil).DecodeFull(appendString([]byte{0x04}, s))
		if err != nil || len(fields) != 1 || fields[0].Value != s {
			t.Errorf("character %d: %v, %v", c, fields, err)
		}
	}
	if got, want := appendString(nil, "/t/aZ_-.9?x=1&")[1:], hpack.AppendHuffmanString(nil, "/t/aZ_-.9?x=1&"); !bytes.Equal(got, want) {
		t.Errorf("%x, want %x", got, want)
	}
}

// A server has to keep a browser's fields in its table, and gets them whatever size it allows. More
// bytes than the connection's window pass.
func TestRequestsLookLikeABrowsers(t *testing.T) {
	for _, table := range []int{4096, 2048} {
		h := holderOf(t, 1, table, func(w http.ResponseWriter, r *http.Request) {
			for _, f := range browserFields {
				if got := r.Header.Get(f[0]); got != f[1] || r.URL.Path != "/index.m3u8" || !strings.HasPrefix(r.Host, "127.0.0.1:") {
					t.Errorf("table of %d: %s of %s is %q", table, f[0], r.URL, got)
				}
			}
			_, _ = w.Write(make([]byte, 4<<20))
		})
		openAll(t, h)
		for range 4 {
			if err := h.viewers[0].ask(nil); err != nil {
				t.Fatalf("table of %d: %v", table, err)
			}
		}
	}
	c := newHTTP2(nil, newHeader("a", browserFields))
	for _, table := range []int{4096, 4096, 0} {
		c.out, c.table = nil, table
		c.get("/x", false)
		fields, err := hpack.NewDecoder(4096, nil).DecodeFull(c.out[9:])
		if needsTable := c.nextID == 5; (err != nil) != needsTable || !needsTable && len(fields) != 4+len(browserFields) {
			t.Errorf("stream %d, decoded without those before it: %d fields, %v", c.nextID-2, len(fields), err)
		}
	}
}

// A server that keeps a socket open but does not serve it any more has not held that viewer.
func TestViewersWhoAreRefusedAreNotAlive(t *testing.T) {
	var asked atomic.Int64
	h := holderOf(t, 3, 0, func(w http.ResponseWriter, _ *http.Request) {
		nth := asked.Add(1)
		switch nth {
		case 4:
			panic(http.ErrAbortHandler)
		case 5:
			http.Error(w, "too busy", http.StatusServiceUnavailable)
		}
	})
	openAll(t, h)
	if a := h.alive(); a.Alive != 1 || a.Errors != 2 || !strings.Contains(a.Error, "too busy") {
		t.Errorf("%+v", a)
	}
}

// A storm's viewers connect only at the signal, and a handshake that fails is not a request that fails.
func TestAStormCountsItsFailures(t *testing.T) {
	var asked atomic.Int64
	h := holderOf(t, 3, 0, func(w http.ResponseWriter, _ *http.Request) {
		nth := asked.Add(1)
		if nth == 1 {
			w.WriteHeader(http.StatusForbidden)
		}
	})
	h.prepare()
	if h.viewers[0].fd >= 0 {
		t.Error("connected before the signal")
	}
	if a := h.activity.finish(); a.Shaken != 3 || a.Held != 2 || a.Errors != 1 {
		t.Errorf("%+v", a)
	}

	r := &runner{}
	defer r.close()
	closed, err := r.reserve()
	if err != nil {
		t.Fatal(err)
	}
	h = holderOf(t, 3, 0, nil)
	h.to = closed
	h.prepare()
	if a := h.activity.finish(); a.Shaken != 0 || a.Held != 0 || a.Errors != 3 {
		t.Errorf("%+v", a)
	}
}

// A part counts as late as it is at its last player, and a player that fell behind skips none.
func TestPartsAreTimedAtTheLastPlayer(t *testing.T) {
	const late = 5 * time.Second
	begin := time.Now().Add(-time.Minute)
	caughtUp, done := context.WithCancel(t.Context())
	var finals atomic.Int64
	h := holderOf(t, 2, 0, func(w http.ResponseWriter, r *http.Request) {
		if n, err := strconv.Atoi(r.URL.Path[1:]); err == nil {
			published := begin.Add(time.Duration(n) * time.Second)
			if n == 4 {
				final := finals.Add(1)
				if final == 2 {
					done()
				}
			} else if n > 4 {
				published = time.Now()
			}
			_, _ = w.Write(binary.BigEndian.AppendUint64(make([]byte, 16<<10-3), uint64(published.UnixNano())))
			return
		}
		listed, _ := strconv.Atoi(r.FormValue("_HLS_part"))
		listed += 2 // each version brings two parts
		fmt.Fprint(w, "#EXTM3U\n#EXT-X-VERSION:9\n#EXT-X-TARGETDURATION:2\n#EXT-X-PART-INF:PART-TARGET=0.3\n#EXTINF:2,\ns\n")
		for n := range listed {
			fmt.Fprintf(w, "#EXT-X-PART:DURATION=0.3,URI=\"%d\"\n", n)
		}
		fmt.Fprintf(w, "#EXT-X-PRELOAD-HINT:TYPE=PART,URI=\"%d\"\n", listed)
	})
	openAll(t, h)
	h.begin(new(channel).play)
	select {
	case <-caughtUp.Done():
	case <-time.After(patience):
	}
	a := h.activity.finish()
	r := PlayersReport{Players: 3, Load: Load{Over: 5 * time.Second}}
	r.count(a.Parts, begin)
	// Parts 2, 3 and 4 were fetched, by two of three players. The first was 58 s old, less rounding.
	if a.Errors != 0 || r.Parts != 3 || r.Missed != 3 || r.Good() || r.Arrived.Max < 57*time.Second || r.Read.Max < r.Arrived.Max || r.Read.Max > time.Since(begin) {
		t.Errorf("%+v, %s", r, a.Error)
	}
	all := sum([]result{{Parts: map[int64]part{1: {1, late, late}}}, {Parts: map[int64]part{1: {2, 1, 1}}}})
	if got := all.Parts[1]; got != (part{3, late, late}) {
		t.Errorf("of two clients: %+v", got)
	}
}

// The time that a response waits for a busy client is not the server's.
func TestArrivalIsTheKernelsTime(t *testing.T) {
	h := holderOf(t, 1, 0, func(http.ResponseWriter, *http.Request) {})
	openAll(t, h)
	v := h.viewers[0]
	for end := time.Now().Add(patience); time.Now().Before(end); { // the kernel may take a moment to begin stamping
		v.h2.get("/", false)
		if err := v.h2.flush(); err != nil {
			t.Fatal(err)
		}
		time.Sleep(30 * time.Millisecond)
		reading := time.Now()
		if _, err := v.h2.next(); err != nil {
			t.Fatal(err)
		}
		if v.arrived.Before(reading) && reading.Sub(v.arrived) < patience {
			return
		}
	}
	t.Error("responses arrive only when they are read")
}
