package sequence

import (
	"time"

	"weir/origin/internal/input/paths"
	"weir/origin/internal/input/pushed"
)

// An encoder may give two consecutive segments one name: FFmpeg's -strftime 1 names them by the
// second, and a segment can last less than one, or two can come in a burst. Each is uploaded
// whole, and the playlist lists the name twice. Media times tell this from a retried upload and from a
// restarted encoder. The upload that the second one replaces is kept until it is published.

// Names keeps the uploads of a channel whose path the next segment took over.
type Names struct {
	last map[string]string           // by stem: the path uploaded last
	kept map[string][]*pushed.Upload // by path: replaced uploads that may not be published yet, the oldest first
}

// MaxNames bounds the stems that are remembered: a channel has one for each rendition.
const MaxNames = 256

// StaleAfter is how long an upload waits for a playlist that lists it.
const StaleAfter = time.Minute

func NewNames() Names { return Names{last: map[string]string{}, kept: map[string][]*pushed.Upload{}} }

// Put records a complete upload; old is the one that had its path before, or nil. It reports whether u
// has other bytes than old and the encoder uploaded nothing else of the same stem in between.
func (n *Names) Put(u, old *pushed.Upload) (inRow bool) {
	if u.Format == pushed.InitSegment {
		return false
	}
	stem, _, ok := paths.Stem(u.Path)
	if !ok {
		stem = u.Path
	}
	inRow = old != nil && n.last[stem] == u.Path && old.Digest != u.Digest
	if len(n.last) >= MaxNames {
		clear(n.last)
	}
	n.last[stem] = u.Path
	return inRow
}

// Keep keeps old, whose path the next segment u took over.
func (n *Names) Keep(old, u *pushed.Upload) {
	u.Renamed = true
	n.kept[u.Path] = append(n.kept[u.Path], old)
}

// Next returns the oldest kept upload of path whose generation is above gen; nil: there is none.
func (n *Names) Next(path string, gen uint64) *pushed.Upload {
	for _, u := range n.kept[path] {
		if u.Generation > gen {
			return u
		}
	}
	return nil
}

// Release removes and returns the uploads that need not be kept any more: they are published, and held by
// their rendition, or no playlist listed them in time. all: every upload.
func (n *Names) Release(now time.Time, all bool) (out []*pushed.Upload) {
	for path, list := range n.kept {
		keep := list[:0]
		for _, u := range list {
			if all || u.Holders > 1 || now.Sub(u.Done) >= StaleAfter {
				out = append(out, u)
			} else {
				keep = append(keep, u)
			}
		}
		n.kept[path] = keep
		if len(keep) == 0 {
			delete(n.kept, path)
		}
	}
	return out
}
