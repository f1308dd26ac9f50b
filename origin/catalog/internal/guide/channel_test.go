package guide

import (
	"fmt"
	"testing"
	"time"
)

// A source writes the start of each programme as its stop too. Viewers would have no EPG for the channel.
func TestAStopThatEqualsTheStartIsNoStop(t *testing.T) {
	day := time.Date(2026, 3, 30, 0, 0, 0, 0, time.UTC)
	f := func(want string, hours ...time.Duration) {
		t.Helper()
		c := &Channel{}
		for i := 0; i < len(hours); i += 2 {
			c.settled = append(c.settled, slotOf(&Programme{Start: day.Add(hours[i] * time.Hour), End: day.Add(hours[i+1] * time.Hour)}))
		}
		if err := c.settle(); err != nil {
			t.Fatal(err)
		}
		got := ""
		for _, p := range c.Between(day, day.AddDate(0, 0, 1)) {
			got += fmt.Sprintf("%d-%d ", p.Start.Hour(), p.End.Hour())
		}
		if got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
	f("5-7 7-10 10-11 ", 7, 7, 5, 5, 10, 10)
	f("5-7 7-9 9-10 ", 5, 7, 7, 7, 9, 10)
	f("5-8 ", 5, 8, 6, 6) // a mark within a programme
	f("5-8 ", 5, 5, 5, 8)
}
