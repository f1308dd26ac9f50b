package neighbours

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"weir/internal/protocol/viewerapi"
)

// seen returns a history of finished videos, the latest first. SERIES:NAME is an episode.
func seen(names string) (items []viewerapi.MemoryItem) {
	for text := range strings.FieldsSeq(names) {
		item := viewerapi.MemoryItem{Kind: viewerapi.Video, Name: text, Finished: true}
		if series, name, ok := strings.Cut(text, ":"); ok {
			item.Series, item.Name = series, name
		}
		items = append(items, item)
	}
	return items
}

func (l *Learner) addMany(households int, histories ...[]viewerapi.MemoryItem) {
	for range households {
		l.Add(histories...)
	}
}

func (l *Learner) table() *Table {
	t, _ := l.Table(func() error { return nil })
	return t
}

func (t *Table) text(id string) string {
	var all []string
	if at := slices.Index(t.Titles, id); at >= 0 {
		for other := range t.Of(at) {
			all = append(all, t.Titles[other])
		}
	}
	return strings.Join(all, " ")
}

// Nobody can read from their Home what one family, or a few, have watched.
func TestANeighbourNeedsFiveHouseholds(t *testing.T) {
	var l Learner
	l.addMany(5, seen("a"))
	l.addMany(5, seen("b"))
	l.addMany(4, slices.Repeat([][]viewerapi.MemoryItem{seen("b a")}, 6)...)
	l.addMany(5, seen("a"), seen("b")) // two people
	if got := l.table().text("vod/a"); got != "" {
		t.Errorf("four households with six profiles each have made %q a neighbour", got)
	}
	l.Add(seen("b a"))
	if got := l.table().text("vod/a"); got != "vod/b" {
		t.Errorf("with a fifth, the neighbours are %q", got)
	}
}

func TestEpisodesCountAsTheirSeriesAndGlimpsesNotAtAll(t *testing.T) {
	var l Learner
	history := append(seen("dragons:2 dragons:1 a news/@1700000000"), viewerapi.MemoryItem{Kind: viewerapi.Live, Name: "news"},
		viewerapi.MemoryItem{Kind: viewerapi.Video, Name: "dismissed", Removed: true},
		viewerapi.MemoryItem{Kind: viewerapi.Video, Name: "glimpsed", Position: 30, Duration: 5400},
		viewerapi.MemoryItem{Kind: viewerapi.Video, Name: "begun", Position: 600, Duration: 5400})
	l.addMany(5, history)
	if got := l.table().text("vod/a"); got != "series/dragons vod/begun" {
		t.Errorf("the neighbours are %q", got)
	}
}

func TestOneAccountBendsNoRow(t *testing.T) {
	var everything string
	var l Learner
	for i := range 10 {
		l.addMany(6, seen(fmt.Sprintf("b%d a%[1]d", i)))
		l.addMany(5, seen(fmt.Sprintf("c%d a%[1]d", i)))
		l.addMany(4, seen(fmt.Sprintf("d%d a%[1]d", i)))
		everything += fmt.Sprintf("d%d a%[1]d c%[1]d b%[1]d ", i)
	}
	before := l.table()
	l.Add(seen(everything))
	if after := l.table(); after.Version != before.Version {
		t.Errorf("an account that watches everything has changed %q into %q", before.text("vod/a0"), after.text("vod/a0"))
	}
	l.Add(seen("b0 a0"))
	l.Add(slices.Repeat([][]viewerapi.MemoryItem{seen("c0 a0")}, 6)...)
	if got := l.table().text("vod/a0"); got != "vod/b0 vod/c0" {
		t.Errorf("after an account with six profiles, the neighbours are %q", got)
	}
}

func TestTheLargestTableFitsAReply(t *testing.T) {
	title, _ := json.Marshal(viewerapi.Series + "/" + strings.Repeat("x", 200))
	list, _ := json.Marshal(make([]byte, maxNeighbours*entrySize))
	if size := maxTitles * (len(title) + len(list) + 2); size > 13e6 || maxTitles > 1<<16 {
		t.Errorf("it has %d bytes", size)
	}
}

func TestAMalformedTableNamesNoOtherTitles(t *testing.T) {
	table := Table{Titles: []string{"vod/a", "vod/b"}, Lists: [][]byte{{0, 9, 1, 0, 1, 1, 0}}}
	if got := table.text("vod/a") + table.text("vod/b"); got != "vod/b" {
		t.Errorf("the neighbours are %q", got)
	}
}
