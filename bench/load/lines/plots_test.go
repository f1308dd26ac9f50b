package lines

import (
	"bytes"
	"math"
	"os"
	"path/filepath"
	"slices"
	"time"

	"weir/bench/internal/report"
)

// plotStep is the time between two values of a plot.
const plotStep = 500 * time.Millisecond

// writeResults writes the tables, and for each trace an image of its live viewers and one of its video's.
func writeResults(dir, tables string, viewings []*viewing, length time.Duration) error {
	images := map[string][]*viewing{}
	for _, v := range viewings {
		name := v.trace.name + "-live.svg"
		if slices.Contains(videoViewers, v.viewer) {
			name = v.trace.name + "-video.svg"
		}
		images[name] = append(images[name], v)
	}
	for name, group := range images {
		var image bytes.Buffer
		if err := report.WriteSVG(&image, plots(group, length)...); err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(dir, name), image.Bytes(), 0o644); err != nil {
			return err
		}
	}
	if err := os.WriteFile(filepath.Join(dir, "starts.md"), []byte(startTables(viewings)), 0o644); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, "tables.md"), []byte(tables), 0o644)
}

// plots shows one trace, and what its viewers saw.
func plots(group []*viewing, length time.Duration) []report.Plot {
	plot := func(title, unit string, value func(sample) float64) report.Plot {
		p := report.Plot{Title: title, Unit: unit}
		for _, v := range group {
			p.Series = append(p.Series, viewerSeries(v, length, value))
		}
		return p
	}
	ahead := plot("Distance from the playlist's end", "s", func(s sample) float64 { return whilePlaying(s, s.Behind) })
	if slices.Contains(videoViewers, group[0].viewer) {
		ahead = plot("Buffer", "s", func(s sample) float64 { return s.Buffer })
		ahead.Marks = []report.Annotation{{At: length / 2, Name: "seek"}}
	}
	return []report.Plot{
		{Title: "Rate of the line", Unit: "bit/s", Series: []report.Series{lineSeries(group[0].trace, length)}},
		plot("Bit rate of the video", "bit/s", func(s sample) float64 { return whilePlaying(s, 1000*s.Rate) }),
		ahead,
		plot("Stalled so far", "s", func(s sample) float64 { return s.Stalled }),
	}
}

// whilePlaying leaves a gap in a plot where the video stands.
func whilePlaying(s sample, value float64) float64 {
	if !s.Playing {
		return math.NaN()
	}
	return value
}

func lineSeries(t *trace, length time.Duration) report.Series {
	series := report.Series{Name: t.name, Step: plotStep}
	for at := time.Duration(0); at <= length; at += plotStep {
		s, _ := t.at(at)
		series.Values = append(series.Values, 1000*s.rate)
	}
	return series
}

func viewerSeries(v *viewing, length time.Duration, value func(sample) float64) report.Series {
	values := slices.Repeat([]float64{math.NaN()}, int(length/plotStep)+1)
	for _, s := range v.Samples {
		if i := int(s.At / plotStep.Seconds()); i < len(values) {
			values[i] = value(s)
		}
	}
	return report.Series{Name: v.viewer, Step: plotStep, Values: values}
}
