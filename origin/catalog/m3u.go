package catalog

import (
	"bytes"
	"math"
	"path"
	"regexp"
	"strconv"
	"strings"

	"weir/internal/protocol/lineup"
	"weir/internal/protocol/progressive"
)

// M3U has no escapes, so characters that would end a field are replaced by ones that look the same.
var (
	// Kodi takes the name from behind the last quote of a line. A player of HLS takes {$ for the start of a variable.
	nameReplacer = strings.NewReplacer(`"`, "”", "{$", "{\uff04")
	// VLC takes the name from behind the first comma of a line, also if that is within quotes.
	attributeReplacer = strings.NewReplacer(",", "\u201a")
	// Kodi reads a semicolon as the end of a group.
	groupReplacer = strings.NewReplacer(";", "\u037e")
	urlReplacer   = strings.NewReplacer(`"`, "%22", ",", "%2C", " ", "%20", "|", "%7C", "{$", "%7B$")
	// Kodi finds an attribute, as media=, anywhere in a line.
	attributeLike = regexp.MustCompile(`([A-Za-z-]{2})=`)
)

func nameText(s string) string {
	s = nameReplacer.Replace(oneLine(s))
	if strings.Contains(s, "=") {
		s = attributeLike.ReplaceAllString(s, "$1\uff1d")
	}
	return s
}

func attributeText(s string) string { return attributeReplacer.Replace(nameText(s)) }

// An m3u is a list that is being written.
type m3u struct {
	bytes.Buffer
	base string // what a path is appended to
}

// m3u renders the list of channels and videos, with two lines for each.
func (v *view) m3u(base string) []byte {
	m := &m3u{base: base}
	m.WriteString("#EXTM3U")
	m.attribute("url-tvg", base+guidePath)
	m.attribute("x-tvg-url", base+guidePath)
	m.WriteByte('\n')
	for _, c := range v.all.channels {
		m.WriteString("#EXTINF:-1")
		m.attribute("tvg-id", c.id)
		m.listing(&c.Listing)
		if c.Radio {
			m.attribute("radio", "true")
		}
		if c.CatchUp > 0 {
			m.attribute("catchup", "default")
			m.attribute("catchup-days", strconv.Itoa(int((c.CatchUp+day-1)/day))) // apps read whole days
			m.attribute("catchup-source", base+appPlaylist(catchUpPath(c.Name)))
		}
		m.end(c.Title, appPlaylist(steadyPath(c.Name)))
	}
	for _, f := range v.all.films {
		m.WriteString("#EXTINF:" + strconv.Itoa(int(math.Ceil(f.Duration.Seconds()))))
		l := f.listed()
		m.listing(&l)
		m.attribute("media", "true") // Kodi shows it among its recordings
		m.attribute("media-dir", attributeText(f.folder()))
		m.end(l.Title, appPlaylist(filmPath(f.Name)))
	}
	return m.Bytes()
}

// appPlaylist returns HLS in MPEG-TS beside a playlist. It is the form in which most apps play on.
func appPlaylist(playlist string) string { return path.Dir(playlist) + "/" + progressive.Playlist }

func (m *m3u) listing(l *Listing) {
	m.attribute("tvg-name", attributeText(l.Title))
	m.attribute("tvg-chno", lineup.NumberText(l.Number, l.SubNumber))
	if image := urlReplacer.Replace(oneLine(l.Image)); isPath(image) {
		m.attribute("tvg-logo", m.base+image)
	} else {
		m.attribute("tvg-logo", image)
	}
	groups := make([]string, len(l.Tags))
	for i, tag := range l.Tags {
		groups[i] = groupReplacer.Replace(attributeText(tag))
	}
	m.attribute("group-title", strings.Join(groups, ";"))
}

func (m *m3u) attribute(name, value string) {
	if value != "" {
		m.WriteString(" " + name + `="` + value + `"`)
	}
}

func (m *m3u) end(title, path string) {
	m.WriteString("," + nameText(title) + "\n" + m.base + path + "\n")
}
