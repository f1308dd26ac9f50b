package guide

import (
	"bytes"
	"strings"
	"time"

	"weir/internal/format/agerating"
	"weir/internal/protocol/lineup"
)

// ageIn returns the highest age among the ratings in a programme's XMLTV, as [element.append] writes it, or 0.
func ageIn(xmltv []byte) (highest uint8) {
	for {
		_, rest, found := bytes.Cut(xmltv, []byte("<rating"))
		if !found {
			return highest
		}
		rating, after, _ := bytes.Cut(rest, []byte("</rating>"))
		attributes, value, _ := bytes.Cut(rating, []byte("<value>"))
		value, _, _ = bytes.Cut(value, []byte("<"))
		_, system, _ := bytes.Cut(attributes, []byte(`system="`))
		system, _, _ = bytes.Cut(system, []byte(`"`))
		highest = max(highest, uint8(ageOf(string(system), unescaper.Replace(string(value)))))
		xmltv = after
	}
}

// ageOf returns the age of one rating, or 0.
func ageOf(system, value string) int {
	switch strings.ToUpper(system) {
	case "ADVISORY": // it names themes, such as "Adult Situations"
		return 0
	case "ES", "MX", "DK", "NO": // their A is for all ages
		value = system + " " + value
	}
	age, _ := agerating.Parse(value)
	return age
}

// Above returns the times of the programmes that overlap [from, to), and whose rating is above an age. It reads no text.
func (c *Channel) Above(age int, from, to time.Time) (all lineup.Periods) {
	if c == nil {
		return nil
	}
	for _, slots := range [][]slot{overlapping(c.settled, from, to), c.others} {
		for _, s := range slots {
			if int(s.age) > age && s.end() > from.Unix() && s.begins().Before(to) {
				all = append(all, lineup.Period{Start: int64(s.start), End: s.end(), Age: int(s.age)})
			}
		}
	}
	for _, p := range c.below.Above(age, from, to) {
		if len(overlapping(c.settled, time.Unix(p.Start, 0), time.Unix(p.End, 0))) == 0 { // it fills a gap
			all = append(all, p)
		}
	}
	return all
}
