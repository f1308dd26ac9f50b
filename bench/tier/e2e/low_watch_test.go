package e2e

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"weir/bench"
	"weir/playlist"
)

// watchLow is a watcher that misses no version: it follows each media playlist at each of the
// multivariant playlists at urls by blocking reload, part by part, and asks for every fourth
// one's delta update too.
func watchLow(t *testing.T, urls ...string) *watcher {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	w := &watcher{dir: t.TempDir(), cancel: cancel, seen: map[string]bool{}}
	for _, url := range urls {
		text, err := get(ctx, url)
		if err != nil {
			t.Fatal(err)
		}
		w.keep(text)
		uris, err := renditions(text)
		if err != nil {
			t.Fatal(err)
		}
		for _, uri := range uris {
			w.done.Go(func() { w.followParts(ctx, strings.TrimSuffix(url, "index.m3u8")+uri) })
		}
	}
	t.Cleanup(cancel)
	return w
}

func (w *watcher) followParts(ctx context.Context, url string) {
	rules := new(bench.Rulebook)
	directives := ""
	for n := 0; ctx.Err() == nil; n++ {
		text, err := get(ctx, url+directives)
		if err != nil {
			if ctx.Err() == nil {
				w.say("%s: %v", maskedText(url+directives), err)
			}
			return
		}
		w.keep(text)
		m, err := playlist.ParseMedia([]byte(text))
		if err != nil {
			w.say("%s: %v", maskedText(url+directives), err)
			return
		}
		for _, b := range rules.Check(m) {
			w.say("%s: %s", maskedText(url+directives), b)
		}
		hint := hintLine.FindStringSubmatch(text)
		if hint == nil {
			w.say("%s: no hint in\n%s", maskedText(url+directives), text)
			return
		}
		next := partName.FindStringSubmatch(hint[1])
		if next == nil {
			w.say("%s: what is hinted at is no part: %s", maskedText(url+directives), hint[1])
			return
		}
		if n%4 == 3 {
			if delta, err := get(ctx, url+directives+"&_HLS_skip=YES"); err == nil {
				w.keep(delta)
			} else if ctx.Err() == nil {
				w.say("%s: its delta update: %v", maskedText(url+directives), err)
			}
		}
		directives = fmt.Sprintf("?_HLS_msn=%s&_HLS_part=%s", next[1], next[2])
	}
}
