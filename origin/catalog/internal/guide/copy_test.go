package guide

import (
	"bytes"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// hourly returns XMLTV with so many programmes, one an hour.
func hourly(n int, title string) string {
	at := func(hour int) string {
		return time.Date(2026, 11, 25, hour, 0, 0, 0, time.UTC).Format("20060102150405 -0700")
	}
	var items []string
	for i := range n {
		items = append(items, item(at(i), at(i+1), fmt.Sprint(title, i)))
	}
	return file("UTF-8", items...)
}

// An EPG has millions of programmes, which are read, saved, and restored at each start.
func TestAProgrammeIsReadSavedAndRestoredWithFewAllocations(t *testing.T) {
	const n = 2000
	text, name := hourly(n, `Café \ ","end":"}`), filepath.Join(t.TempDir(), "guide.json")
	var r, restored *reading
	f := func(what string, most float64, do func() error) {
		t.Helper()
		var err error
		if each := testing.AllocsPerRun(1, func() { err = do() }) / n; err != nil || each > most {
			t.Fatalf("%s allocates %.1f times for a programme: %v", what, each, err)
		}
	}
	f("reading", 9, func() (err error) {
		r, err = readNews(strings.NewReader(text))
		return err
	})
	f("saving", 0.5, func() error { return save(t.Context(), name, head{}, r) })
	f("restoring", 0.5, func() (err error) {
		_, restored, err = restore(t.Context(), name, Disk{}, true)
		return err
	})
	if got, want := allOf(t, restored.Channels["news.example"]), allOf(t, r.Channels["news.example"]); len(got) != n || show(got) != show(want) {
		t.Errorf("%d programmes are restored: %.200s", len(got), show(got))
	}
}

// Programmes of several sources and of a schedule come in any order.
func TestTextsAreThoseOfEachProgramme(t *testing.T) {
	all := []Programme{{Title: "Scheduled"}}
	for _, title := range []string{"News", "Talk", strings.Repeat("Long", 5000)} {
		r, err := readNews(strings.NewReader(hourly(6, title)))
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, allOf(t, r.Channels["news.example"])...)
	}
	rapid.Check(t, func(t *rapid.T) {
		var some []Programme
		for _, from := range rapid.SliceOfN(rapid.IntRange(0, len(all)-1), 1, 5).Draw(t, "starts") {
			some = append(some, all[from:rapid.IntRange(from+1, len(all)).Draw(t, "end")]...)
		}
		var texts Texts
		for i := range some {
			got, err := texts.Append([]byte("x"), some[i:])
			want, _ := AppendXMLTV([]byte("x"), &some[i])
			if err != nil || !bytes.Equal(got, want) || len(texts.run) > maxRun {
				t.Fatalf("programme %d is %.80q, want %.80q: %v", i, got, want, err)
			}
		}
	})
	var texts Texts
	if _, err := texts.Append(nil, all[1:]); err != nil || int64(len(texts.run)) != all[1].text.spool.Len() {
		t.Errorf("the first read takes %d bytes: %v", len(texts.run), err)
	}
}

func TestConsecutiveSlotsNeedNoSettling(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var slots []slot
		for _, start := range slices.Sorted(slices.Values(rapid.SliceOfN(rapid.Uint32Range(0, 9), 0, 3).Draw(t, "starts"))) {
			slots = append(slots, slot{start: start, seconds: rapid.Int32Range(-1, 3).Draw(t, "seconds")})
		}
		c := &Channel{}
		settled, _ := settle(c.programmes(slots))
		isSettled := slices.EqualFunc(settled, slots, func(p Programme, s slot) bool { return slotOf(&p) == s })
		if areConsecutive(slots) != isSettled {
			t.Fatalf("%v are settled: %v", slots, isSettled)
		}
	})
}
