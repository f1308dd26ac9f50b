// Package cmcd reads what players report about their playback: Common Media Client Data (CTA-5004-B), versions 1
// and 2, from a query, from header fields, and from event reports.
//
// It promises that no input is an error: unknown keys, values of the wrong type and values beyond all reason are
// left out. It reads at most [MaxLength] bytes of each text.
package cmcd

import (
	"strings"

	"weir/internal/transport/web"
)

// MaxLength is how many bytes of a query parameter, a header field or an event record are read.
const MaxLength = 4096

// Data is what a player has sent, still unread. The zero value is nothing.
type Data struct {
	texts   [4]string // dictionaries; the first has the keys of the session
	escaped bool      // by percent-encoding
}

// OfRequest returns the data of a request. "If any CMCD header is present" the query does not count (section 6).
func OfRequest(query string, header *web.Header) (d Data) {
	for f := range header.All() {
		if len(f.Name) < len("CMCD-Object") || f.Name[4] != '-' || !strings.EqualFold(f.Name[:4], "CMCD") {
			continue
		}
		for i, name := range [...]string{"Session", "Status", "Request", "Object"} {
			if strings.EqualFold(f.Name[5:], name) {
				d.texts[i] = f.Value[:min(len(f.Value), MaxLength)]
			}
		}
	}
	for query != "" && !d.Present() {
		var parameter string
		parameter, query, _ = strings.Cut(query, "&")
		if value, ok := strings.CutPrefix(parameter, "CMCD="); ok {
			d.texts[0], d.escaped = value[:min(len(value), MaxLength)], true
		}
	}
	return d
}

// OfEvent returns the data of one line of an event report.
func OfEvent(record string) Data {
	return Data{texts: [4]string{record[:min(len(record), MaxLength)]}}
}

// Present reports whether the player has sent anything.
func (d *Data) Present() bool {
	return len(d.texts[0])+len(d.texts[1])+len(d.texts[2])+len(d.texts[3]) > 0
}

// Read reads all of the data.
func (d *Data) Read() (r Report) {
	var room [1024]byte
	for _, text := range d.texts {
		if d.escaped {
			r.read(unescape(room[:0], text))
		} else {
			r.read(append(room[:0], text...))
		}
	}
	if r.Version > newest {
		return Report{Version: r.Version}
	}
	r.Video = r.object == video
	if !r.Video && r.object != unknown {
		r.Bitrate = 0
	}
	r.Bitrate = max(r.Bitrate, r.videoBitrate)
	return r
}

// unescape appends s to b without its percent-encoding. A percent sign that begins no escape stays.
func unescape(b []byte, s string) []byte {
	for i := 0; i < len(s); i++ {
		c := s[i]
		if c == '%' && i+2 < len(s) && nibble(s[i+1])|nibble(s[i+2]) < 16 {
			c, i = nibble(s[i+1])<<4|nibble(s[i+2]), i+2
		} else if c == '+' {
			c = ' '
		}
		b = append(b, c)
	}
	return b
}

// nibble returns the value of a hexadecimal digit, and 16 for other bytes.
func nibble(c byte) byte {
	switch {
	case c-'0' < 10:
		return c - '0'
	case (c|0x20)-'a' < 6:
		return (c | 0x20) - 'a' + 10
	}
	return 16
}
