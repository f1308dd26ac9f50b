package browse

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"weir/edge/internal/apps"
	"weir/internal/protocol/lineup"
	"weir/internal/storage/spill"
)

// A changingSource has changes of the EPG that the test sets.
type changingSource struct {
	*apps.Server
	changes *apps.GuideChanges
}

func (s changingSource) GuideChanges(context.Context, apps.GuideVersion) *apps.GuideChanges {
	return s.changes
}

// startIn starts an edge with a state directory.
func (r *rig) startIn(dir string, changes *apps.GuideChanges) {
	log := slog.New(slog.DiscardHandler)
	source := apps.New(apps.Options{Edge: r, Lineups: apps.NewFollower(r, filepath.Join(dir, "lineup.json.gz"), log)})
	r.server = New(Options{Source: changingSource{source, changes}, Admit: r.Admit, Log: log,
		Watched: func() (map[string]float64, error) { return nil, nil }})
}

// After a restart the grid has its programmes without an origin. If they are damaged, it is not empty but refused.
func TestTheGridIsSavedOverARestart(t *testing.T) {
	withSample(t, func(r *rig) {
		dir, files := t.TempDir(), r.files.Load()
		r.startIn(dir, nil)
		r.want("grid?to=946687200", "rows.programmes.title", "Wind & Weather|Quiz")
		r.files.Store(nil)
		r.startIn(dir, nil)
		r.server.ReadSaved()
		if r.server.guide.value.programmes == 0 {
			t.Error("the first viewer has to wait for the disk")
		}
		r.want("grid?to=946687200", "rows.programmes.title", "Wind & Weather|Quiz")
		if text := r.get("paid", "search?q=weather"); !strings.Contains(text, "Next Weather") || strings.Contains(text, "paid") {
			t.Errorf("a search finds %s", text)
		}

		if err := os.Truncate(filepath.Join(dir, "epg", guideFile), 100); err != nil {
			t.Fatal(err)
		}
		r.startIn(dir, nil)
		r.want("grid", "", "starting")
		r.want("channels", "total", "3")
		r.files.Store(files)
		time.Sleep(2 * loadTimeout)
		r.want("grid?channel=tele", "total", "1")
		if _, ok := r.server.restoreGuide(); !ok {
			t.Error("the guide is not saved anew")
		}
	})
}

// One channel's change leaves the saved programmes of the others as they are, and outlasts a restart.
func TestAChangeOfOneChannelIsSavedByItself(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, xmltv := sample()
		for i := range time.Duration(largeGuide) {
			xmltv += programme("other", "Filler", i, i+1)
		}
		r, dir := newRig(t, l, xmltv), t.TempDir()
		final := lineup.Programme{Title: "Final", Categories: []string{"Sport"}, Image: lineup.DigestOfImage("a"), Age: 6,
			Start: time.Now(), End: time.Now().Add(time.Hour)}
		changes := &apps.GuideChanges{Programmes: map[string][]lineup.Programme{"t": {final}, "other": nil, "p": nil},
			Version: apps.GuideVersion{Tag: "next"}}
		r.startIn(dir, changes)
		r.want("grid?to=946687200", "rows.programmes.title", "Wind & Weather|Quiz")
		before, _ := os.Stat(filepath.Join(dir, "epg", guideFile))
		time.Sleep(2 * maxOverdue)
		r.want("grid?to=946687200", "rows.programmes.title", "Wind & Weather|Final")
		if after, _ := os.Stat(filepath.Join(dir, "epg", guideFile)); !os.SameFile(before, after) {
			t.Error("the whole guide is saved again")
		}
		g := r.server.guide.value
		restored, _ := r.server.restoreGuide()
		elsewhere := spill.Disk{Dir: t.TempDir()}
		err := saveWhole(elsewhere, &g)
		whole, loadErr := loadWhole(elsewhere)
		if err != nil || loadErr != nil || whole.programmes != g.programmes {
			t.Fatal(err, loadErr, whole.programmes)
		}
		for _, other := range []guide{restored, whole} {
			same := cmp.Equal([]any{maps.Collect(other.channels.All()), other.contents, other.texts}, []any{maps.Collect(g.channels.All()), g.contents, g.texts}, cmp.AllowUnexported(slot{}, content{}, texts{}, textEnd{}))
			if !same || other.channels.Len() != 2 {
				t.Error("the saved guide differs")
			}
		}
		name := filepath.Join(elsewhere.Dir, arraysFile)
		arrays, _ := os.ReadFile(name)
		arrays[len(arrays)-1]++
		for _, damaged := range [][]byte{arrays, arrays[:100]} {
			_ = os.WriteFile(name, damaged, 0o600)
			if _, err := loadWhole(elsewhere); err == nil {
				t.Error("damaged arrays are used")
			}
		}
	})
}

// An edge that a large EPG would get killed serves the programmes that it has room for.
func TestTheGuideEndsWhereTheMemoryDoes(t *testing.T) {
	f := func(hasMemory bool, want int) {
		t.Helper()
		s := New(Options{Source: largeSource{}, Log: slog.New(slog.DiscardHandler), HasMemory: func(int64) bool { return hasMemory }})
		if g, err := s.readGuide(t.Context(), guide{}); err != nil || g.programmes != want {
			t.Errorf("%d programmes, %v, want %d", g.programmes, err, want)
		}
	}
	f(true, checkEvery+10)
	f(false, checkEvery)
}

// Memory that is short for a moment, as during an import, does not take the programmes from most channels.
func TestAGuideIsKeptWhileItHasMoreToComeThanThereIsRoomFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var g guide
		f := func(hasMemory bool, want int) {
			t.Helper()
			s := New(Options{Source: largeSource{}, Log: slog.New(slog.DiscardHandler), HasMemory: func(int64) bool { return hasMemory }})
			var err error
			g, err = s.readGuide(t.Context(), g)
			if err != nil || g.programmes != want || g.version.Tag != time.Now().String() { // else it would read that version again
				t.Errorf("%d programmes of %s, %v, want %d", g.programmes, g.version.Tag, err, want)
			}
		}
		f(true, checkEvery+10)
		time.Sleep(5 * time.Second)
		f(false, checkEvery+10)
		if g.isWhole {
			t.Error("the kept guide would be saved again, under a tag that its changes do not name")
		}
		time.Sleep(6 * time.Second)
		f(false, checkEvery)
	})
}

// A largeSource has a programme for each second from now.
type largeSource struct{ Source }

func (largeSource) GuideChanges(context.Context, apps.GuideVersion) *apps.GuideChanges { return nil }

func (largeSource) ScanGuide(_ context.Context, _ apps.GuideVersion, add func(string, lineup.Programme)) (apps.GuideVersion, error) {
	now := time.Now()
	for i := range time.Duration(checkEvery + 10) {
		start := now.Add(i * time.Second)
		add("news", lineup.Programme{Start: start, End: start.Add(time.Second)})
	}
	return apps.GuideVersion{Tag: now.String()}, nil
}

// An edge must not take the arrays of another release for its own.
func TestTheLayoutOfTheSavedArraysIsThatOfTheirName(t *testing.T) {
	got := fmt.Sprintf("%s %x %x %x", arraysFile, memoryOf([]slot{{start: 1, end: 2, content: 3}}), memoryOf([]textEnd{{shown: 1, folded: 2}}),
		memoryOf([]content{{title: 1, subtitle: 2, categories: 3, image: lineup.ImageDigest{4}, age: 5}})[:21])
	const want = "grid-arrays 010000000200000003000000 0100000002000000 010000000200000003000000040000000000000005"
	if got != want || len(memoryOf(make([]content, 1))) != 24 {
		t.Error("give arraysFile another name:", got)
	}
}
