package demo

import (
	"context"
	"time"

	"weir/cmd/weir/internal/demo/artwork"
	"weir/internal/protocol/api"
)

// The demo's event starts so long after it was added, and lasts so long.
const (
	eventName   = "final"
	eventIn     = 3 * time.Minute
	eventLength = 10 * time.Minute
)

// addEvent announces a match, so that a visitor sees its countdown, the match and its replay within a quarter of an hour.
func (l *library) addEvent(ctx context.Context) error {
	start := time.Now().Add(eventIn).Truncate(time.Minute).UTC()
	end := start.Add(eventLength)
	_, err := l.origin.Define(ctx, eventName, map[string]any{
		"input": "test:640x360@25", "dvr": "1d",
		"start": start.Format(time.RFC3339), "end": end.Format(time.RFC3339),
	})
	if err != nil {
		return err
	}
	pitch := scene(0x123a5c, 0xffe9a8, 0x0b3d1e, artwork.Skyline)
	if err := l.listChannel(ctx, eventName, pitch, "Final", api.Listing{Title: new("Cup Final"), Tags: &[]string{"Sport"}}); err != nil {
		return err
	}
	_, err = l.origin.AddProgrammes(ctx, eventName, api.Programme{
		Title: "Cup Final", Subtitle: "Harbour Rovers v Summit United", Categories: []string{"Football"}, Start: start, End: end,
		Description: "This match is made up: it shows a test pattern. The operator's page can preview it, and give it extra time.",
	})
	return err
}
