package browse

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"weir/internal/protocol/lineup"
	"weir/internal/protocol/neighbours"
	"weir/internal/protocol/profile"
	"weir/internal/protocol/viewerapi"
)

var (
	ratings  = flag.String("ratings", "", "for BenchmarkForYou, a file whose lines have a viewer, a title, a rating and Unix seconds, such as u.data of GroupLens's MovieLens 100K; default: generated viewers")
	leastHit = flag.Float64("least", 27, "for how many percent of the viewers BenchmarkForYou must find the hidden title; the default is for MovieLens 100K")
	tieSeed  = flag.Uint64("ties", 1, "the seed by which titles with the same time are ordered")
)

// readRatings returns each viewer's titles, the latest first. Those with the same time are shuffled, since the order of a
// file may give the last one away.
func readRatings(t testing.TB) (viewers [][]viewerapi.MemoryItem) {
	text, err := os.ReadFile(*ratings)
	if err != nil {
		t.Fatal(err)
	}
	byViewer := map[string][]viewerapi.MemoryItem{}
	for line := range strings.Lines(string(text)) {
		fields := strings.FieldsFunc(line, func(r rune) bool { return strings.ContainsRune("\t,:\r\n", r) })
		if len(fields) != 4 {
			continue
		}
		if seconds, err := strconv.ParseInt(fields[3], 10, 64); err == nil { // else it is a heading
			byViewer[fields[0]] = append(byViewer[fields[0]], viewerapi.MemoryItem{Kind: viewerapi.Video, Name: fields[1], At: 1000 * seconds, Finished: true})
		}
	}
	if len(byViewer) == 0 {
		t.Fatalf("-ratings: %s has no line with a viewer, a title, a rating and a time", *ratings)
	}
	random := rand.New(rand.NewPCG(*tieSeed, 0))
	for _, name := range slices.Sorted(maps.Keys(byViewer)) {
		items := byViewer[name]
		random.Shuffle(len(items), func(i, j int) { items[i], items[j] = items[j], items[i] })
		slices.SortStableFunc(items, func(a, b viewerapi.MemoryItem) int { return cmp.Compare(b.At, a.At) })
		viewers = append(viewers, items)
	}
	return viewers
}

// generateViewers returns viewers of titles that lie on a ring. Four times of five, a viewer goes on with one of the next few
// titles, and otherwise with any. So a row has to prefer the closest neighbours of the latest titles.
func generateViewers() (viewers [][]viewerapi.MemoryItem) {
	const titles, history, reach = 150, 16, 8
	random := rand.New(rand.NewPCG(1, 0))
	for range 400 {
		var items []viewerapi.MemoryItem
		for title := random.IntN(titles); len(items) < history; title += 1 + random.IntN(reach) {
			if random.IntN(5) == 0 {
				title = random.IntN(titles)
			}
			name := fmt.Sprint("t", title%titles)
			if !slices.ContainsFunc(items, func(item viewerapi.MemoryItem) bool { return item.Name == name }) {
				items = slices.Insert(items, 0, viewerapi.MemoryItem{Kind: viewerapi.Video, Name: name, At: int64(1+len(items)) * 1000, Finished: true})
			}
		}
		viewers = append(viewers, items)
	}
	return viewers
}

// The row has it for 61 %. With one weight for all neighbours that falls to 41 %, and with one for all of a history to 34 %.
func TestForYouHasTheTitleThatAViewerWatchesNext(t *testing.T) {
	forYou, popular := hitRates(t, generateViewers())
	t.Logf("For you has the hidden title for %.1f %%, and the most watched for %.1f %%", forYou, popular)
	if forYou < 50 || forYou < 2*popular {
		t.Error("want it for half of the viewers, and twice as often as the most watched")
	}
}

// BenchmarkForYou reports the hit rates on the data set that -ratings names, and fails below -least.
func BenchmarkForYou(b *testing.B) {
	viewers := generateViewers()
	if *ratings != "" {
		viewers = readRatings(b)
	}
	var forYou, popular float64
	for b.Loop() {
		forYou, popular = hitRates(b, viewers)
	}
	if forYou < *leastHit {
		b.Errorf("For you has the hidden title for %.1f %%, want at least %v %% (-least)", forYou, *leastHit)
	}
	b.ReportMetric(forYou, "%hits")
	b.ReportMetric(popular, "%hits-of-most-watched")
}

// hitRates hides each viewer's last title, and returns for how many percent of them For you has it, and a row of the most
// watched. The other titles pass through a profile's merge, the learner and the API, with their bounds.
func hitRates(t testing.TB, viewers [][]viewerapi.MemoryItem) (hits, popularHits float64) {
	audiences := map[string]int{}
	l, isListed := &lineup.Piece{Channels: []*lineup.Entry{}}, map[string]bool{}
	var learner neighbours.Learner
	var histories [][]viewerapi.MemoryItem
	for _, items := range viewers {
		var h profile.Household
		h.Merge(profile.Household{Profiles: map[string]profile.Profile{profile.Main: {Memory: viewerapi.Memory{History: items[1:]}}}})
		histories = append(histories, h.Profiles[profile.Main].History)
		learner.Add(h.Profiles[profile.Main].History)
		for _, item := range items[1:] {
			audiences[item.Name]++
		}
		for _, item := range items {
			isListed[item.Name] = true
		}
	}
	for _, name := range slices.Sorted(maps.Keys(isListed)) {
		l.Videos = append(l.Videos, &lineup.Entry{Dir: "/vod/" + name + "/"})
	}
	r := newRig(t, l, "")
	r.learn(&learner)
	mostWatched := slices.SortedFunc(maps.Keys(audiences), func(a, b string) int { return cmp.Or(audiences[b]-audiences[a], cmp.Compare(a, b)) })
	for i, items := range viewers {
		hidden, share := items[0].Name, 100/float64(len(viewers))
		var watched []string
		for _, item := range histories[i] {
			watched = append(watched, "vod/"+item.Name)
		}
		row := r.personal("paid", "watched="+strings.Join(watched, ",")).ForYou
		if slices.ContainsFunc(row, func(t viewerapi.Title) bool { return t.Name == hidden }) {
			hits += share
		}
		seen := map[string]bool{}
		for _, item := range items[1:] {
			seen[item.Name] = true
		}
		unseen := slices.DeleteFunc(slices.Clone(mostWatched), func(name string) bool { return seen[name] })
		if slices.Contains(first(unseen, viewerapi.RowLength), hidden) {
			popularHits += share
		}
	}
	return hits, popularHits
}
