package dash

import (
	"strings"
	"time"
)

// A Course tells by their names where the files of a representation lie in a static presentation. It takes all to be equally
// long, so its size does not depend on their number.
type Course struct {
	Template
	first, last uint64  // what the template matches in the names of those files
	files       float64 // how many there are
	from, to    float64 // the period, as shares of the presentation
}

// Courses returns those of the video and audio of a static MPD, at most n. Resolve is as for [Representation.MediaTemplate].
func (m *MPD) Courses(n int, resolve func(url string) string) (all []Course) {
	if m.Dynamic() || m.Length <= 0 && len(m.Periods) > 1 {
		return nil
	}
	for i, p := range m.Periods {
		end := m.Length
		if i+1 < len(m.Periods) {
			end = m.Periods[i+1].Start
		}
		for _, r := range p.Representations {
			if len(all) == n {
				return all
			}
			if r.Kind != "video" && r.Kind != "audio" || r.IsTrickMode() {
				continue
			}
			c, ok := r.course(end-p.Start, resolve)
			if !ok {
				continue
			}
			c.to = 1
			if m.Length > 0 {
				c.from, c.to = p.Start.Seconds()/m.Length.Seconds(), end.Seconds()/m.Length.Seconds()
			}
			all = append(all, c)
		}
	}
	return all
}

// course returns that of a representation within a period of some length.
func (r *Representation) course(length time.Duration, resolve func(url string) string) (c Course, ok bool) {
	if r.Media == "" {
		return r.courseOfFile(resolve)
	}
	if c.Template, ok = r.MediaTemplate(resolve); !ok {
		return c, false
	}
	c.first = r.startNumber
	last, before := r.Segments(1)
	if len(last) == 0 {
		if r.SegmentDuration <= 0 || length <= 0 {
			return c, false
		}
		before = uint64((length - 1) / r.SegmentDuration)
	}
	c.last, c.files = c.first+before, float64(before+1)
	if c.isNumbered() {
		return c, true
	}
	if len(last) == 0 {
		return c, false
	}
	c.first = r.timeline[0].start
	c.last, ok = c.Match(resolve(last[0].URL))
	return c, ok
}

// courseOfFile is course for a representation whose segments are ranges of one file.
func (r *Representation) courseOfFile(resolve func(url string) string) (c Course, ok bool) {
	var only string
	for url := range r.Files {
		switch {
		case strings.HasSuffix(url, "/"): // the base of the others
		case only != "" && url != only:
			return c, false
		default:
			only = url
		}
	}
	if only == "" {
		return c, false
	}
	c.Literals, c.files = []string{resolve(only)}, 1
	return c, c.Literals[0] != ""
}

// Place returns where a file begins and ends, as shares of the presentation. ok is false if it is none of the course.
func (c *Course) Place(path string) (from, to float64, ok bool) {
	n, ok := c.Match(path)
	if !ok || n < c.first || n > c.last {
		return 0, 0, false
	}
	before := float64(n-c.first) * (c.files - 1) / float64(max(c.last-c.first, 1))
	at := func(files float64) float64 { return c.from + (c.to-c.from)*files/c.files }
	return at(before), at(before + 1), true
}
