package e2e

import (
	"bytes"
	"context"
	"fmt"
	"io"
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
)

// deliveredWithin bounds how much later than at the origin's own listener a part may be with a
// viewer behind two hops, for 99 of 100 parts.
const deliveredWithin = 30 * time.Millisecond

// A part is published once, and a viewer behind two edges has it a moment later: clients that
// park on the hinted part at the origin and at an edge, as players with preload hints do, get
// it within 30 ms of one another. So does the playlist that lists it.
func TestPartsTakeTwoHopsInNoTime(t *testing.T) {
	story(t, tier.Edge, tier.Timing)
	tier.Need(t, "ffmpeg")
	h := build(t, 2)
	h.encodeLow(t, "live", "0.333")
	h.settled(t, 0, "live", 3)
	text, err := h.get(h.url(0, "live"))
	if err != nil {
		t.Fatal(err)
	}
	uris, err := renditions(text)
	if err != nil {
		t.Fatal(err)
	}
	h.deliver(t, uris, 3*int(lasting(6*time.Second, 50*time.Second).Seconds()))
	h.shared(t)
}

// deliver follows so many parts of each rendition, which come three a second, and reports how late they are.
func (h *house) deliver(t *testing.T, uris []string, parts int) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Duration(parts)*4*time.Second)
	defer cancel()
	var clients sync.WaitGroup
	at := map[string]*follower{}
	for _, uri := range uris {
		for server, base := range map[string]string{"origin": h.origin + "/live/live/", "edge": strings.TrimSuffix(h.url(0, "live"), "index.m3u8")} {
			f := newFollower(base + uri)
			at[server+" "+uri] = f
			clients.Go(func() { f.follow(ctx, parts) })
		}
	}
	clients.Wait()
	var table bytes.Buffer
	var lists, media, relayed []time.Duration
	for _, uri := range uris {
		first, behind := at["origin "+uri], at["edge "+uri]
		for server, f := range map[string]*follower{"the origin": first, "the edge": behind} {
			if f.err != nil || len(f.parts) < parts {
				t.Errorf("%s of %s: %d of %d parts, %v", uri, server, len(f.parts), parts, f.err)
			}
		}
		m, l := delays(behind.parts, first.parts, nil), delays(behind.lists, first.lists, nil)
		tier.AtMost(t, uri+": parts that one client skipped", parts-len(m), parts/10)
		fmt.Fprintf(&table, "%-20s parts %s | playlists %s\n", uri, spread(m), spread(l))
		tier.AtMost(t, uri+": delay of parts, p99", atQuantile(m, 0.99), deliveredWithin)
		media, lists = append(media, m...), append(lists, l...)
		relayed = append(relayed, delays(behind.parts, first.parts, behind.relayed)...)
	}
	for _, d := range [][]time.Duration{media, lists, relayed} {
		slices.Sort(d)
	}
	fmt.Fprintf(&table, "%-20s parts %s | playlists %s\n%-20s parts %s\n", "all", spread(media), spread(lists), "through the other", spread(relayed))
	// Few say that they came through the other edge: it was asked for nearly all of them, by
	// their hints, before this client's question came. That it was asked is what shared finds.
	tier.AtMost(t, "delay of parts through the other edge, p99", atQuantile(relayed, 0.99), deliveredWithin)
	t.Logf("later at the viewer's edge than at the origin:\n%s", table.String())
	if err := os.WriteFile(filepath.Join(artefacts(t), "two-hops.txt"), table.Bytes(), 0o644); err != nil {
		t.Error(err)
	}
}

// spread says how sorted delays are spread.
func spread(sorted []time.Duration) string {
	return fmt.Sprintf("%d: p50 %v p99 %v max %v", len(sorted), atQuantile(sorted, 0.5), atQuantile(sorted, 0.99), atQuantile(sorted, 1))
}

func atQuantile(sorted []time.Duration, q float64) time.Duration {
	if len(sorted) == 0 {
		return 0
	}
	return sorted[min(len(sorted)-1, int(q*float64(len(sorted))))].Round(10 * time.Microsecond)
}

// A follower asks for one part after the other before it is there, and for the playlist that
// lists it, and notes when it has them.
type follower struct {
	playlist string
	client   *http.Client
	parts    map[string]time.Time // by name: when its last byte was here
	lists    map[string]time.Time // by the name of the last part hinted at: when the playlist was here
	relayed  map[string]bool      // parts that came through the edge that owns them
	err      error
	count    atomic.Int64 // len(parts), for others to read while it follows
}

func newFollower(playlist string) *follower {
	return &follower{playlist: playlist, client: &http.Client{Transport: &http.Transport{}},
		parts: map[string]time.Time{}, lists: map[string]time.Time{}, relayed: map[string]bool{}}
}

// follow stops after so many parts, when ctx is done, or at the first error.
func (f *follower) follow(ctx context.Context, parts int) {
	defer f.client.CloseIdleConnections()
	directives := ""
	for len(f.parts) < parts {
		text, _, _, err := f.get(ctx, f.playlist+directives)
		if err != nil {
			f.stop(ctx, err)
			return
		}
		m := hintLine.FindStringSubmatch(text)
		if m == nil {
			f.stop(ctx, fmt.Errorf("no hint in\n%s", text))
			return
		}
		hint := m[1]
		n := partName.FindStringSubmatch(hint)
		if n == nil {
			f.stop(ctx, fmt.Errorf("what is hinted at is no part: %s", hint))
			return
		}
		directives = fmt.Sprintf("?_HLS_msn=%s&_HLS_part=%s", n[1], n[2])
		var waiting sync.WaitGroup
		var listErr error
		waiting.Go(func() { // as players do: the playlist and the part at once
			var at time.Time
			_, _, at, listErr = f.get(ctx, f.playlist+directives)
			if listErr == nil {
				f.lists[hint] = at
			}
		})
		_, status, at, err := f.get(ctx, f.playlist[:strings.LastIndexByte(f.playlist, '/')+1]+hint)
		waiting.Wait()
		switch {
		case err != nil && strings.HasPrefix(err.Error(), "404"): // a hint that was withdrawn, as at a segment's end
		case err != nil || listErr != nil:
			f.stop(ctx, fmt.Errorf("%s: part %v, playlist %v", hint, err, listErr))
			return
		default:
			f.parts[hint], f.relayed[hint] = at, strings.Contains(status, "e2;")
			f.count.Store(int64(len(f.parts)))
		}
	}
}

func (f *follower) stop(ctx context.Context, err error) {
	if ctx.Err() == nil {
		f.err = err
	}
}

// get returns a 200 answer's body, what its Cache-Status was, and when it was here.
func (f *follower) get(ctx context.Context, url string) (body, status string, at time.Time, err error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return "", "", at, err
	}
	if !strings.Contains(url, "/t/") {
		req.Header.Set("Authorization", "Bearer "+pullKey)
	}
	resp, err := f.client.Do(req)
	if err != nil {
		return "", "", at, err
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	at = time.Now()
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s", resp.Status, b)
	}
	return string(b), resp.Header.Get("Cache-Status"), at, err
}

// delays are how much later each thing was had by one than by the other, in ascending order;
// less than nothing counts as nothing. Where only is given, of those in it alone.
func delays(late, early map[string]time.Time, only map[string]bool) (sorted []time.Duration) {
	for name, at := range late {
		if first, ok := early[name]; ok && (only == nil || only[name]) {
			sorted = append(sorted, max(0, at.Sub(first)))
		}
	}
	slices.Sort(sorted)
	return sorted
}
