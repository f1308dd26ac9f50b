package apps

import (
	"context"
	"fmt"

	"weir/internal/base/loadcache"
	"weir/internal/protocol/lineup"
)

// maxChoices is how many bytes the remembered choices may take. One of 55,000 titles has 7 kB.
const maxChoices = 16 << 20

// A choice has a bit for each entry of a list, which says whether a viewer gets it. Lists are remembered by it, and are
// written from it alone. So viewers with different packages share a list in which those make no difference.
type choice string

func (c choice) has(i int) bool { return c[i/8]&(1<<(i%8)) != 0 }

// part returns at most n bits from one on. Both numbers are multiples of 8.
func (c choice) part(from, n int) choice { return c[min(from/8, len(c)):min((from+n)/8, len(c))] }

// choose returns a viewer's choice of the list that key stands for. For the first viewer with their rights it calls
// each, which adds a bit for each entry.
func (s *Server) choose(ctx context.Context, v *Viewer, key []string, each func(add func(bool))) (choice, error) {
	return loadcache.Compute(ctx, s.choices, fmt.Sprintf("%q %s", key, v.Reach), func() (choice, int64, error) {
		select {
		case s.turns <- struct{}{}:
			defer func() { <-s.turns }()
		case <-ctx.Done():
			return "", 0, context.Cause(ctx)
		}
		var bits []byte
		n := 0
		each(func(chosen bool) {
			if n%8 == 0 {
				bits = append(bits, 0)
			}
			if chosen {
				bits[n/8] |= 1 << (n % 8)
			}
			n++
		})
		return choice(bits), int64(len(bits)), nil
	})
}

// A section is the channels of a lineup, or its videos with their series. It has all that a list of those asks about
// a viewer.
type section struct {
	name    string
	entries []*lineup.Entry
	series  []*lineup.Set
}

// choiceOf returns which of the entries a viewer's lists have, and then which images of the series.
func (c section) choiceOf(ctx context.Context, s *Server, v *Viewer, version string) (choice, error) {
	return s.choose(ctx, v, []string{c.name, version}, func(add func(bool)) {
		for _, e := range c.entries {
			add(v.Lists(e))
		}
		for _, path := range c.images() {
			add(v.Opens(path))
		}
	})
}

// images returns those of the series that a viewer may not be allowed to request.
func (c section) images() (paths []string) {
	for _, s := range c.series {
		for _, image := range []string{s.Image, s.Backdrop} {
			if isOwnImage(image) {
				paths = append(paths, image)
			}
		}
	}
	return paths
}

// viewer returns one who stands for all at a site with a choice.
func (c section) viewer(site string, chosen choice) *Viewer {
	opens := make(map[string]bool, len(c.entries))
	for i, e := range c.entries {
		opens[e.Dir+"index.m3u8"] = chosen.has(i)
	}
	for i, path := range c.images() {
		opens[path] = chosen.has(len(c.entries) + i)
	}
	return &Viewer{Site: site, Opens: func(path string) bool { return opens[path] }}
}
