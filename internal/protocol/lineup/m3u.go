package lineup

import (
	"bytes"
	"cmp"
	"math"
	"regexp"
	"strconv"
	"strings"
	"unicode"

	"weir/internal/protocol/api"
)

// M3UType is the content type of an M3U list.
const M3UType = "audio/x-mpegurl; charset=utf-8"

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

// IsPath reports whether a URL leads to the host that served it. Browsers read \ as /.
func IsPath(u string) bool {
	return strings.HasPrefix(u, "/") && !strings.HasPrefix(u, "//") && !strings.ContainsAny(u, `\?#`)
}

// OneLine returns a text as valid UTF-8 without control characters, with single spaces between its words.
func OneLine(s string) string {
	plain := !strings.HasPrefix(s, " ") && !strings.HasSuffix(s, " ") && !strings.Contains(s, "  ")
	for i := 0; plain && i < len(s); i++ {
		plain = s[i] >= ' ' && s[i] < 0x7f
	}
	if plain {
		return s
	}
	return strings.Join(strings.FieldsFunc(strings.ToValidUTF8(s, "\ufffd"), func(r rune) bool {
		return unicode.IsSpace(r) || unicode.IsControl(r) || r == 0xfffe || r == 0xffff
	}), " ")
}

func nameText(s string) string {
	s = nameReplacer.Replace(OneLine(s))
	if strings.Contains(s, "=") {
		s = attributeLike.ReplaceAllString(s, "$1\uff1d")
	}
	return s
}

// AttributeText returns a text as it stands in an attribute of an M3U list.
func AttributeText(s string) string { return attributeReplacer.Replace(nameText(s)) }

// URLText returns a URL as it stands in an M3U list.
func URLText(url string) string { return urlReplacer.Replace(url) }

// An M3U is a list for IPTV apps, or a part of one, that is being written.
type M3U struct {
	bytes.Buffer
	Base string // what a path is appended to
}

// Head writes the first line.
func (m *M3U) Head() {
	m.WriteString("#EXTM3U")
	m.attribute("url-tvg", m.Base+"/guide.xml")
	m.attribute("x-tvg-url", m.Base+"/guide.xml")
	m.WriteByte('\n')
}

// Add writes the two lines of a listed entry.
func (m *M3U) Add(e *Entry) {
	const day = 24 * 3600
	title, groups := e.Title, e.Groups
	if e.Tags != nil {
		groups = e.Tags
	}
	if e.Series != "" {
		title = api.Facts{Series: cmp.Or(e.OwnSeries, e.Series), Season: e.Season, Episode: e.Episode}.FullTitle(title)
		groups = []string{e.Series}
	}
	if e.IsChannel() {
		m.WriteString("#EXTINF:-1")
		m.attribute("tvg-id", e.GuideID)
	} else {
		m.WriteString("#EXTINF:" + strconv.Itoa(int(math.Ceil(e.Duration))))
	}
	m.attribute("tvg-name", AttributeText(title))
	m.attribute("tvg-chno", e.NumberText())
	m.logo(URLText(OneLine(e.Image)))
	m.groups(groups)
	if e.Radio {
		m.attribute("radio", "true")
	}
	if e.CatchUp > 0 {
		m.attribute("catchup", "default")
		m.attribute("catchup-days", strconv.FormatInt((e.CatchUp+day-1)/day, 10)) // apps read whole days
		m.attribute("catchup-source", m.Base+e.AppPlaylist("@{utc}-{utcend}/"))   // apps put in Unix seconds
	}
	if !e.IsChannel() {
		m.attribute("media", "true") // Kodi shows it among its recordings
		m.attribute("media-dir", AttributeText(e.folder()))
	}
	m.WriteString("," + nameText(title) + "\n" + m.Base + e.AppPlaylist("") + "\n")
}

func (m *M3U) logo(image string) {
	if IsPath(image) {
		image = m.Base + image
	}
	m.attribute("tvg-logo", image)
}

func (m *M3U) groups(names []string) {
	texts := make([]string, len(names))
	for i, name := range names {
		texts[i] = groupReplacer.Replace(AttributeText(name))
	}
	m.attribute("group-title", strings.Join(texts, ";"))
}

func (m *M3U) attribute(name, value string) {
	if value != "" {
		m.WriteString(" " + name + `="` + value + `"`)
	}
}

// folder returns where Kodi shows an episode among its recordings, or "" for another video.
func (e *Entry) folder() string {
	if e.Series == "" {
		return ""
	}
	show := "/" + strings.ReplaceAll(e.Series, "/", "\u2215")
	if e.Season == 0 {
		return show + "/Specials"
	}
	return show + "/Season " + strconv.Itoa(e.Season)
}
