package report

import (
	"fmt"
	"io"
	"math"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
)

// A Plot shows values over time. Its vertical axis starts at zero.
type Plot struct {
	Title  string
	Unit   string
	Series []Series // each has a colour of its own, up to five
	Marks  []Annotation
	Limit  float64 // a dashed line at this value, such as a bar or a capacity; 0: none
}

// A Series is one line. Value i belongs to the time Start + i × Step. NaN leaves a gap.
type Series struct {
	Name        string
	Start, Step time.Duration
	Values      []float64
}

// An Annotation is an event, such as the loss of an edge.
type Annotation struct {
	At   time.Duration
	Name string
}

// The size of a plot, and the corners of the area within its axes.
const (
	width, height            = 600, 270
	left, right, top, bottom = 56, 580, 56, 226
	letter                   = 6.8 // about the width of one
)

const plotStyle = `.plot{font:12px system-ui,sans-serif;fill:#1f2328}.plot .paper{fill:#fff}.plot .title{font-size:14px;font-weight:600}
.plot path{fill:none;stroke:currentColor;stroke-width:1.6;stroke-linejoin:round;stroke-linecap:round}
.plot .grid{stroke:#8884;stroke-width:1}.plot .mark{stroke:#888;stroke-width:1;stroke-dasharray:4 4}
.s0{color:#0969da}.s1{color:#d1570d}.s2{color:#1a7f37}.s3{color:#8250df}.s4{color:#bf3989}
@media (prefers-color-scheme:dark){.plot{fill:#e6edf3}.plot .paper{fill:#0d1117}
.s0{color:#58a6ff}.s1{color:#f0883e}.s2{color:#56d364}.s3{color:#bc8cff}.s4{color:#f778ba}}`

// WriteSVG writes plots as an image file, two in a row.
func WriteSVG(w io.Writer, plots ...Plot) error {
	_, err := io.WriteString(w, svg(min(2, max(1, len(plots))), "<style>"+plotStyle+"</style>", plots)+"\n")
	return err
}

func svg(columns int, style string, plots []Plot) string {
	var b strings.Builder
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" class="plot" viewBox="0 0 %d %d">%s<rect class="paper" width="100%%" height="100%%"/>`,
		columns*width, (len(plots)+columns-1)/columns*height, style)
	for i, p := range plots {
		fmt.Fprintf(&b, "\n"+`<g transform="translate(%d %d)">`, i%columns*width, i/columns*height)
		p.draw(canvas{&b})
		b.WriteString("</g>")
	}
	return b.String() + "</svg>"
}

type canvas struct{ *strings.Builder }

func (c canvas) text(x, y float64, attributes, s string) {
	fmt.Fprintf(c, `<text x="%.0f" y="%.0f" %s>%s</text>`, x, y, attributes, escape(s))
}

func (c canvas) line(class string, x1, y1, x2, y2 float64) {
	fmt.Fprintf(c, `<path class="%s" d="M%.1f %.1fL%.1f %.1f"/>`, class, x1, y1, x2, y2)
}

func textWidth(s string) float64 { return letter * float64(utf8.RuneCountInString(s)) }

func (p Plot) draw(c canvas) {
	from, to, highest := p.extent()
	step := roundStep(highest / 4)
	steps := math.Ceil(highest / step)
	x := func(t time.Duration) float64 { return left + (right-left)*float64(t-from)/float64(to-from) }
	y := func(v float64) float64 { return bottom - (bottom-top)*max(0, v)/(steps*step) }

	c.text(12, 22, `class="title"`, p.Title)
	c.text(12, top-14, "", p.Unit)
	for i := 0.0; i <= steps; i++ {
		c.line("grid", left, y(i*step), right, y(i*step))
		c.text(left-6, y(i*step)+4, `text-anchor="end"`, short(i*step))
	}
	tick, unit, name := timeTick(to - from)
	for t := (from + tick - 1).Truncate(tick); t <= to; t += tick {
		c.line("grid", x(t), bottom, x(t), bottom+4)
		c.text(x(t), bottom+17, `text-anchor="middle"`, fmt.Sprintf("%d %s", t/unit, name))
	}
	if p.Limit > 0 {
		c.line("mark", left, y(p.Limit), right, y(p.Limit))
	}
	free := 0.0 // where the last label above the plot ends
	for _, m := range p.Marks {
		if m.At < from || m.At > to {
			continue
		}
		c.line("mark", x(m.At), top-14, x(m.At), bottom)
		at, row := min(x(m.At)+4, width-4-textWidth(m.Name)), top-4.0
		if at < free {
			row -= 13
		} else {
			free = at + textWidth(m.Name)
		}
		c.text(at, row, "", m.Name)
	}
	legend := float64(left)
	for i, s := range p.Series {
		class := "s" + strconv.Itoa(i%5)
		fmt.Fprintf(c, "\n"+`<path class="%s" d="%s"/>`, class, s.path(x, y))
		c.line(class, legend, height-12, legend+14, height-12)
		c.text(legend+19, height-8, "", s.Name)
		legend += 34 + textWidth(s.Name)
	}
}

// path returns the line in SVG's notation. A long series is thinned to the lowest and the highest
// value of each run, so that the file stays small and no peak is lost.
func (s Series) path(x func(time.Duration) float64, y func(float64) float64) string {
	var b strings.Builder
	run, drawing := 1+len(s.Values)/(right-left), false
	for start := 0; start < len(s.Values); start += run {
		low, high := -1, -1
		for i := start; i < min(start+run, len(s.Values)); i++ {
			if v := s.Values[i]; finite(v) {
				if low < 0 || v < s.Values[low] {
					low = i
				}
				if high < 0 || v > s.Values[high] {
					high = i
				}
			}
		}
		if low < 0 {
			drawing = false
			continue
		}
		point := func(i int) string {
			return fmt.Sprintf("%.1f %.1f", x(s.Start+time.Duration(i)*s.Step), y(s.Values[i]))
		}
		if !drawing {
			b.WriteString("M" + point(min(low, high))) // with the line to itself, a lone value is a dot
		}
		drawing = true
		b.WriteString("L" + point(min(low, high)))
		if low != high {
			b.WriteString("L" + point(max(low, high)))
		}
	}
	return b.String()
}

func finite(v float64) bool { return !math.IsNaN(v) && !math.IsInf(v, 0) }

// extent returns the times and the highest value that the axes must hold. No axis is empty.
func (p Plot) extent() (from, to time.Duration, highest float64) {
	highest = p.Limit
	for i, s := range p.Series {
		if i == 0 || s.Start < from {
			from = s.Start
		}
		to = max(to, s.Start+time.Duration(len(s.Values)-1)*s.Step)
		for _, v := range s.Values {
			if finite(v) {
				highest = max(highest, v)
			}
		}
	}
	if highest <= 0 {
		highest = 1
	}
	return from, max(to, from+time.Second), highest
}

// roundStep returns the least of 1, 2 and 5 times a power of ten that is at least v.
func roundStep(v float64) float64 {
	power := math.Pow(10, math.Floor(math.Log10(v)))
	for _, m := range []float64{1, 2, 5} {
		if m*power >= v {
			return m * power
		}
	}
	return 10 * power
}

// timeTick returns the distance between the labels of a time axis, and their unit.
func timeTick(span time.Duration) (tick, unit time.Duration, name string) {
	for _, u := range []struct {
		length time.Duration
		name   string
	}{{time.Second, "s"}, {time.Minute, "min"}} {
		for _, n := range []time.Duration{1, 2, 5, 10, 30} {
			if span <= 10*n*u.length {
				return n * u.length, u.length, u.name
			}
		}
	}
	return (span/(10*time.Hour) + 1) * time.Hour, time.Hour, "h"
}

// short writes the label of an axis: 250k for 250,000.
func short(v float64) string {
	suffix := ""
	for _, s := range []string{"k", "M", "G", "T"} {
		if v >= 1000 {
			v, suffix = v/1000, s
		}
	}
	return strconv.FormatFloat(v, 'g', 4, 64) + suffix
}
