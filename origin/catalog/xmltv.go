package catalog

import (
	"cmp"
	"encoding/binary"
	"regexp"
	"slices"
	"strings"

	"weir/internal/base/cowmap"
	"weir/internal/base/redact"
	"weir/internal/protocol/lineup"
	"weir/origin/catalog/internal/guide"
)

const (
	xmltvTime = "20060102150405 -0700"
	xmltvHead = "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<!DOCTYPE tv SYSTEM \"xmltv.dtd\">\n<tv generator-info-name=\"weir\">\n"
	xmltvFoot = "</tv>\n"

	programmeMarkup = 128 // about how many bytes a programme's line has beside its texts
)

var iconElement = regexp.MustCompile(`</?icon[^>]*>`)

func xmlText(s string) string { return guide.Escape(oneLine(s)) }

// A piece appends some lines of the EPG. Unless whole is set it appends an outline, which is much quicker, and tells
// whether those lines have changed within one channel of XMLTV.
type piece func(dst []byte, whole bool) ([]byte, error)

// linesOf returns those of some channels. Each channel and each programme is one line, and a channel's last display-name
// is its name: edges rely on both.
func (v *view) linesOf(channels []*channel, numbers cowmap.Map[string]) string {
	var lines strings.Builder
	for _, c := range channels {
		lines.WriteString(c.xmltv(v.contents.URL, numbers.Get(c.Name)))
	}
	return lines.String()
}

// programmePieces returns the programmes of a channel as they are in the view's hour.
func (v *view) programmePieces(c *channel) (all []piece) {
	programmes := v.forApps(c, v.hour.Add(-c.past()), v.hour.AddDate(100, 0, 0))
	programmes = append(slices.Clip(programmes), v.placeholders(c, programmes)...)
	for _, some := range cutProgrammes(c.id, programmes) {
		all = append(all, pieceOfProgrammes(xmlText(c.id), some))
	}
	return all
}

// cutProgrammes returns the programmes of each piece of a channel.
func cutProgrammes(id string, all []Programme) (cut [][]Programme) {
	if len(all) == 0 {
		return nil
	}
	firstEnds := lineup.FirstPieceEnds(id, all[0].Start)
	from, size := 0, 0
	for i := range all {
		p := &all[i]
		if size >= lineup.MaxPiece || all[from].Start.Before(firstEnds) && !p.Start.Before(firstEnds) {
			cut = append(cut, all[from:i])
			from, size = i, 0
		}
		size += programmeMarkup + guide.Size(p)
	}
	return append(cut, all[from:])
}

// pieceOfProgrammes returns the lines of programmes. id is that of their channel, escaped.
func pieceOfProgrammes(id string, all []Programme) piece {
	return func(dst []byte, whole bool) (_ []byte, err error) {
		var texts guide.Texts
		for i := range all {
			p := &all[i]
			if place, ok := guide.Place(p); ok && !whole {
				dst = binary.AppendVarint(append(dst, id...), place)
				dst = binary.AppendVarint(dst, p.Start.Unix())
				dst = binary.AppendVarint(dst, p.End.Unix())
				continue
			}
			dst = p.Start.UTC().AppendFormat(append(dst, `<programme start="`...), xmltvTime)
			dst = p.End.UTC().AppendFormat(append(dst, `" stop="`...), xmltvTime)
			dst = append(append(append(dst, `" channel="`...), id...), '"')
			if dst, err = texts.Append(dst, all[i:]); err != nil {
				return dst, err
			}
			dst = append(dst, "</programme>\n"...)
		}
		return dst, nil
	}
}

// xmltv returns a channel's line. The title and logo of the catalogue come before those of XMLTV. Media servers find
// a tuner's channel by the display-name that is its number.
// site is where the images are that the origin serves; "": not known.
func (c *channel) xmltv(site, number string) string {
	var from guide.Channel
	if c.filed != nil {
		from = *c.filed
	}
	if c.Title != from.Title || from.Names == "" {
		from.Names = "<display-name>" + xmlText(c.Title) + "</display-name>" + from.Names
	}
	from.Names += "<display-name>" + number + "</display-name>"
	logo := cmp.Or(c.logo.URL, from.Logo)
	if site != "" && lineup.IsImage(c.Image) {
		logo, from.Links = strings.TrimRight(site, "/")+c.Image, iconElement.ReplaceAllString(from.Links, "")
	}
	if redact.HasLogin(logo) {
		logo = ""
	}
	from.Links = withoutLogins(from.Links)
	// Any other image on this origin would need the viewer's token, and the M3U has that.
	if icon := `<icon src="` + xmlText(logo) + `"`; logo != "" && !isPath(logo) && !strings.HasPrefix(from.Links, icon) {
		from.Links = icon + "/>" + from.Links
	}
	return `<channel id="` + xmlText(c.id) + `">` + from.Names + "<display-name>" + xmlText(c.Name) + "</display-name>" + from.Links + "</channel>\n"
}

var linkElement = regexp.MustCompile(`<icon [^>]*>|<url[ >].*?</url>`)

// withoutLogins returns those of a channel's icons and URLs that viewers may have.
func withoutLogins(links string) string {
	return linkElement.ReplaceAllStringFunc(links, func(element string) string {
		if _, url, _ := strings.Cut(element, "://"); redact.HasLogin("http://" + url) {
			return ""
		}
		return element
	})
}
