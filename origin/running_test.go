package origin

import (
	"fmt"
	"path"
	"strings"
	"testing"
	"time"

	"weir/bench"
	"weir/playlist"
)

// An IPTV app names a programme by Unix seconds, and the running one with its end in the future. Both play from their start.
func TestCatchUpByUnixSecondsPlaysTheRunningProgramme(t *testing.T) {
	onDisk(t, 12, Options{Defaults: Channel{Window: 12 * time.Second, DVR: 2 * time.Minute}}, func(m *machine) {
		m.run(m.encoder(bench.EncoderOptions{Continuous: true}), 30)
		from := time.Now().Add(-50 * time.Second).Truncate(time.Second)
		unix := func(from time.Time, d time.Duration) string {
			return fmt.Sprintf("/live/c/@%d-%d/", from.Unix(), from.Add(d).Unix())
		}
		for _, file := range []string{"index.m3u8", "180p/index.m3u8"} {
			got, want := m.get(unix(from, 20*time.Second)+file), m.get("/live/c/"+at(from, from.Add(20*time.Second))+"/"+file)
			if got.status != 200 || got.body != want.body || strings.Contains(got.body, "/@") {
				t.Errorf("%s: %d %s, want %s", file, got.status, got.body, want.body)
			}
		}
		a := m.get(unix(from, time.Hour) + "index.m3u8")
		list, err := playlist.ParseMultivariant([]byte(a.body))
		if err != nil {
			t.Fatalf("%d %s: %v", a.status, a.body, err)
		}
		where, _, _ := strings.Cut(strings.TrimPrefix(path.Join(unix(from, time.Hour), list.Variants[0].URI), "/live/c/"), "/")
		p := m.past(where)
		first, last := p.Segments[0], p.Segments[len(p.Segments)-1]
		if !p.EndList || from.Sub(first.ProgramDateTime).Abs() > first.Duration || time.Since(last.ProgramDateTime) > 3*last.Duration {
			t.Errorf("ended %v, from %v to %v; want from %v until now", p.EndList, first.ProgramDateTime, last.ProgramDateTime, from)
		}
		if a := m.get(unix(time.Now().Add(time.Minute), time.Hour) + "index.m3u8"); a.status != 404 || !strings.HasPrefix(a.body, "not_yet") {
			t.Errorf("a programme that has not begun: %d %s", a.status, a.body)
		}
	})
}
