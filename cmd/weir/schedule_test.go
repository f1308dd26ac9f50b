package main

import (
	"strings"
	"testing"
	"time"

	"weir/internal/protocol/api"
)

// An operator who has mistyped a video's name learns why the channel does not air it.
func TestAScheduleIsShownWithItsWarnings(t *testing.T) {
	var out strings.Builder
	s := api.ScheduledChannel{Name: "movies", DVR: api.Seconds(7 * 24 * time.Hour), Status: api.Schedule{Warnings: []string{"sintl is left out"}}}
	if err := printScheduledChannel(env{out: &out}, s); err != nil || !strings.Contains(out.String(), "sintl is left out") || !strings.Contains(out.String(), " 7d\n") {
		t.Errorf("%s%v", &out, err)
	}
}
