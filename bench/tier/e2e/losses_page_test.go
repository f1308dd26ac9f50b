package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weir/bench/internal/fixture/chromium"
	"weir/bench/internal/fixture/served"
	"weir/bench/tier"
	"weir/internal/protocol/api"
)

// drop drops small files with these names on the page.
func drop(p *chromium.Page, names ...string) {
	p.Holds(`(d => ('` + strings.Join(names, "/") + `'.split('/').forEach(name => d.items.add(new File(['text'], name))),
		!dispatchEvent(new DragEvent('drop', {dataTransfer: d, cancelable: true}))))(new DataTransfer())`)
}

// Two files get one name, and two operators rate one series. Neither of the two gives way unseen.
func TestThePageLosesNoFileOrRatingToAnother(t *testing.T) {
	story(t, tier.Admin)
	tier.Need(t, "ffmpeg")
	library := t.TempDir()
	episode := filepath.Join(library, "Dragons", "Dragons S01E01.mkv")
	if err := os.Mkdir(filepath.Dir(episode), 0o755); err != nil {
		t.Fatal(err)
	}
	if said, err := exec.CommandContext(t.Context(), "ffmpeg", "-v", "error", "-f", "lavfi", "-i", "color=s=160x90:r=10:d=1", episode).CombinedOutput(); err != nil {
		t.Fatalf("ffmpeg: %v: %s", err, said)
	}
	n := served.Start(t, served.Options{Weir: weirBinary, Config: `origin: {encoder: {hardware: "off"},
 vod: {ladder: [90p], preset: superfast, settle: 1s, library: ` + library + `}}`})
	p := chromium.Visit(t, n.LoginLink())
	p.Click("Videos")
	p.Shows("Upload videos")
	drop(p, "Interview.mp4", "Interview.mov")
	p.Click("Replace a video of the same name")
	p.Click("Upload")
	p.ShowsIn("dialog", "Interview.mp4 has this name too")
	p.Screenshots("one-name")
	p.Click("Cancel")

	var series api.Series
	edit := func(change api.SeriesChange) (err error) {
		series, err = n.API.EditSeries(t.Context(), "dragons", change)
		return err
	}
	eventually(t, 3*time.Minute, "the series", func() error { return edit(api.SeriesChange{}) })
	p.Go(n.Admin + "/#/videos/series/dragons")
	p.Fill("Age rating", "6")
	if err := edit(api.SeriesChange{AgeRating: new("18"), Adult: new(true)}); err != nil {
		t.Fatal(err)
	}
	has := func(rating string) {
		t.Helper()
		if err := edit(api.SeriesChange{}); err != nil || series.AgeRating != rating || !series.Adult {
			t.Errorf("%+v, %v, want the rating %s", series, err, rating)
		}
	}
	p.Click("Save")
	p.ShowsIn(".conflict", "Age rating 18 6")
	p.Screenshots("two-ratings")
	has("18")
	p.Click("Save mine")
	p.Shows("The details are saved.")
	has("6")
}
