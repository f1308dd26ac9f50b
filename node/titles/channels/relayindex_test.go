package channels

import (
	"fmt"
	"slices"
	"testing"

	"weir/node/config"
)

// A channel is protected as soon as it relays a protected title, whether its input has changed or the name of the service.
func TestTheIndexOfRelaysFollowsChannelsAndTheNamesOfTheService(t *testing.T) {
	l, change := followedLineup(t)
	var x RelayIndex
	define := func(name, input string) {
		t.Helper()
		if err := l.define(name, fmt.Appendf(nil, `{"input": %q}`, input), noVeto); err != nil {
			t.Fatal(err)
		}
	}
	f := func(changed bool, want ...string) {
		t.Helper()
		if got := x.Update(l); got != changed || !slices.Equal(distinct(x.Names()), want) {
			t.Errorf("changed: %v, with %v; want %v, with %v", got, x.Names(), changed, want)
		}
	}
	f(false)
	define("local", "http://127.0.0.1:8080/live/news/index.m3u8")
	f(true, "local")
	define("public", "https://tv.example/live/news/index.m3u8")
	f(false, "local")
	change(func(c *config.Origin) { c.PublicURL = "https://tv.example" })
	f(true, "local", "public")
	define("local", "http://127.0.0.1:8080/live/sport/index.m3u8")
	f(true, "local", "public")
	if err := l.forget("local"); err != nil {
		t.Fatal(err)
	}
	f(true, "public")

	few := testing.AllocsPerRun(3, func() { x.Update(l) })
	for i := range 50 {
		define(fmt.Sprint("c", i), "https://tv.example/live/news/index.m3u8")
	}
	if many := testing.AllocsPerRun(3, func() { x.Update(l) }); many > few {
		t.Errorf("without a change it allocates %v times among 3 channels, and %v among 53", few, many)
	}
}
