package report

import (
	"encoding/xml"
	"errors"
	"io"
	"math"
	"strings"
	"testing"
	"time"
)

func image(t *testing.T, plots ...Plot) string {
	t.Helper()
	var b strings.Builder
	if err := WriteSVG(&b, plots...); err != nil {
		t.Fatal(err)
	}
	for d := xml.NewDecoder(strings.NewReader(b.String())); ; {
		if _, err := d.Token(); errors.Is(err, io.EOF) {
			return b.String()
		} else if err != nil {
			t.Fatalf("the image is no XML: %v", err)
		}
	}
}

// A URL or a server's error message ends up in a report, and must not run in the reader's browser.
func TestTextStaysText(t *testing.T) {
	const s = "<script>\"&\x00\xff"
	plot := Plot{Title: s, Unit: s, Marks: []Annotation{{Name: s}}, Series: []Series{{Name: s}}}
	var page strings.Builder
	err := Report{Title: s, Sections: []Section{{Title: s, Text: []string{s}, List: []string{s}, Plots: []Plot{plot},
		Figures: []Figure{{Name: s, Value: s, Bar: s}, {Bar: s, Missed: true}}}}}.WriteHTML(&page)
	if err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]int{"<script": 0, "&lt;script&gt;": 13, "Met: ": 1, "Missed: ": 1} {
		if got := strings.Count(page.String(), text); got != want {
			t.Errorf("%q occurs %d times, want %d", text, got, want)
		}
	}
	image(t, plot)
}

func TestValuesLieWhereTheAxesSay(t *testing.T) {
	got := image(t, Plot{Limit: 4000, Series: []Series{{Start: time.Minute, Step: 5 * time.Minute, Values: []float64{0, 2000, math.NaN(), math.Inf(1), 4000}}}})
	for _, want := range []string{`d="M56.0 226.0L56.0 226.0L187.0 141.0M580.0 56.0L580.0 56.0"`, `y="145" text-anchor="end">2k<`, `x="187" y="243" text-anchor="middle">6 min<`} {
		if !strings.Contains(got, want) {
			t.Errorf("no %s in\n%s", want, got)
		}
	}
}

// A run of a day has a value for each second, and its one bad second must show.
func TestALongSeriesIsThinnedAndKeepsItsPeak(t *testing.T) {
	values := make([]float64, 86400)
	values[40001] = 4
	got := image(t, Plot{Series: []Series{{Step: time.Second, Values: values}}})
	if len(got) > 20<<10 || !strings.Contains(got, "L298.6 56.0") {
		t.Errorf("want a small image with the peak, got %d bytes:\n%s", len(got), got)
	}
}

func TestAPlotWithoutValuesHasAxes(t *testing.T) {
	if got := image(t, Plot{}, Plot{Series: []Series{{Values: []float64{0}}}}); strings.Contains(got, "NaN") || !strings.Contains(got, ">1 s<") {
		t.Error(got)
	}
}
