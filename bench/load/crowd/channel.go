package crowd

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"sync/atomic"
	"time"

	"weir/playlist"
)

// A channel is a low-latency rendition as the players of a client see it. They all get the same bytes
// for a version of its playlist, so only the first to get one parses it.
type channel struct{ newest atomic.Pointer[version] }

// A version is what a player needs of a playlist.
type version struct {
	body  []byte   // as it came
	parts []string // the URIs of the listed parts, then that of the hinted one
	query string   // of the blocking request for the next version
}

// play plays as Apple's players do: it keeps one request waiting for the next playlist and one for the
// hinted part. A player that has fallen behind fetches the parts in between as well, and plays
// until it has a part that was published after the signal.
func (c *channel) play(a *activity, v *viewer) error {
	dir, _ := path.Split(v.path)
	asked := "" // the newest part that was requested
	over := false
	v.h2.get(v.path, false)
	for v.wait(patience); len(v.h2.open) > 0; {
		s, err := v.h2.next()
		if err == nil {
			err = s.err()
		}
		switch {
		case err != nil:
			return err
		case s.media && len(s.body) < stampSize:
			return errors.New("a part without its time of publication")
		case s.media:
			published := int64(binary.BigEndian.Uint64(s.body[len(s.body)-stampSize:]))
			got := part{1, v.arrived.Sub(time.Unix(0, published)), time.Since(time.Unix(0, published))}
			a.update(func(all *result) { all.addPart(published, got) })
			over = over || a.signalled() && published > a.at.UnixNano()
			continue
		}
		list, err := c.read(s.body)
		if err != nil {
			return err
		}
		from := len(list.parts) - 1
		if i := slices.Index(list.parts, asked); i >= 0 {
			from = i + 1
		}
		for _, asked = range list.parts[from:] {
			v.h2.get(dir+asked, true)
		}
		if !over {
			v.h2.get(v.path+list.query, false)
		}
		v.wait(patience)
	}
	return nil
}

func (c *channel) read(body []byte) (*version, error) {
	if v := c.newest.Load(); v != nil && bytes.Equal(v.body, body) {
		return v, nil
	}
	v, err := parseVersion(body)
	if err == nil {
		c.newest.Store(v)
	}
	return v, err
}

func parseVersion(body []byte) (*version, error) {
	v := &version{body: bytes.Clone(body)}
	if z, err := gzip.NewReader(bytes.NewReader(body)); err == nil {
		if body, err = io.ReadAll(io.LimitReader(z, 16*maxBody)); err != nil {
			return nil, fmt.Errorf("decompress a playlist: %w", err)
		}
	}
	m, err := playlist.ParseUpdate(body)
	if err != nil {
		return nil, err
	}
	hint := slices.IndexFunc(m.Hints, func(h playlist.Hint) bool { return !h.Map })
	if hint < 0 {
		return nil, errors.New("the playlist hints at no part")
	}
	next := playlist.Directives{MSN: int64(m.Next()), Skip: "YES"}
	if m.Partial != nil {
		next.Part = int64(len(m.Partial.Parts))
		m.Segments = append(m.Segments, *m.Partial)
	}
	for _, s := range m.Segments {
		for _, p := range s.Parts {
			v.parts = append(v.parts, p.URI)
		}
	}
	v.parts, v.query = append(v.parts, m.Hints[hint].URI), "?"+next.Canonical()
	return v, nil
}
