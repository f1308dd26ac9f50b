package playlist

import (
	"fmt"
	"net/url"
	"strconv"
	"strings"

	"weir/internal/format/m3u8/syntax"
)

// Directives are the delivery directives of a playlist request (HLSbis 6.2.5). Without directives
// MSN and Part are -1, as ParseDirectives("") returns them.
type Directives struct {
	MSN  int64  // requested media sequence number; -1: absent
	Part int64  // requested part of it; -1: absent
	Skip string // "", "YES" or "v2"
}

// None reports whether there are no directives.
func (d Directives) None() bool { return d.MSN < 0 && d.Part < 0 && d.Skip == "" }

// alwaysListed is how many segments each delta update lists. Four last at most six target durations.
const alwaysListed = 4

// NeedsWhole reports whether the player requests a delta update, but is so far behind that it may lack the skipped
// segments. next is the number after the playlist's last segment. video.js makes such a request after an outage of its
// network, and stops for good unless it receives the whole playlist.
func (d Directives) NeedsWhole(next uint64) bool {
	return d.Skip != "" && d.MSN >= 0 && uint64(d.MSN)+alwaysListed < next
}

// ParseDirectives reads the directives in a raw query and ignores everything else. An error is the
// client's and calls for a 400: a part without a segment (6.2.5.2), an invalid or absurd number, a
// directive given twice, a skip that is neither YES nor v2. Unknown names that begin with _HLS_ are
// ignored.
func ParseDirectives(query string) (Directives, error) {
	d := Directives{MSN: -1, Part: -1}
	var skipped bool
	for rest := query; rest != ""; {
		var pair string
		pair, rest, _ = strings.Cut(rest, "&")
		name, value, _ := strings.Cut(pair, "=")
		if strings.IndexByte(name, '%') >= 0 {
			var err error
			if name, err = url.QueryUnescape(name); err != nil {
				continue
			}
		}
		if !strings.HasPrefix(name, "_HLS_") {
			continue
		}
		if strings.IndexByte(value, '%') >= 0 {
			value, _ = url.QueryUnescape(value)
		}
		var err error
		switch name {
		case "_HLS_msn":
			d.MSN, err = directive(name, value, d.MSN >= 0)
		case "_HLS_part":
			d.Part, err = directive(name, value, d.Part >= 0)
		case "_HLS_skip":
			if skipped || value != "YES" && value != "v2" {
				err = fmt.Errorf("%s=%.40q: it must be YES or v2, once", name, value)
			}
			d.Skip, skipped = value, true
		}
		if err != nil {
			return Directives{MSN: -1, Part: -1}, err
		}
	}
	if d.Part >= 0 && d.MSN < 0 {
		return Directives{MSN: -1, Part: -1}, fmt.Errorf("_HLS_part=%d without _HLS_msn", d.Part)
	}
	return d, nil
}

func directive(name, value string, again bool) (int64, error) {
	n, err := syntax.ParseInteger(value)
	if err != nil || again {
		return -1, fmt.Errorf("%s=%.40q: it must be a decimal integer, once", name, value)
	}
	return n, nil
}

// Canonical returns an equivalent query for cache keys: the directives alone, sorted by name, which
// 6.3.2 requires of clients but not all do. "" if there are none.
func (d Directives) Canonical() string {
	if d.None() {
		return ""
	}
	b := make([]byte, 0, 64)
	if d.MSN >= 0 {
		b = strconv.AppendInt(append(b, "_HLS_msn="...), d.MSN, 10)
	}
	if d.Part >= 0 {
		b = strconv.AppendInt(append(b, "&_HLS_part="...), d.Part, 10)
	}
	if d.Skip != "" {
		b = append(append(b, "&_HLS_skip="...), d.Skip...)
	}
	if b[0] == '&' {
		b = b[1:]
	}
	return string(b)
}
