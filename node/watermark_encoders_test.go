package node

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"weir/bench/tier"
	"weir/internal/protocol/api"
	"weir/internal/protocol/watermark"
	"weir/node/titles/watermarks"
)

// An operator reads what a watermark costs before it starts, and why a channel cannot have one.
func TestAWatermarkNeedsAConfirmation(t *testing.T) {
	t.Parallel()
	client, ctx := clientAt(t, newConfigDir(t).origin("origin", "encoder: {ffmpeg: no-ffmpeg}")), t.Context()
	refused := func(err error, reason string, words ...string) {
		t.Helper()
		e, ok := errors.AsType[*api.Error](err)
		if !ok || e.Reason != reason || (e.Cost != "") != (reason == api.ReasonCostsMore) {
			t.Fatalf("got %v, want %s", err, reason)
		}
		for _, word := range words {
			if !strings.Contains(e.Text, word) {
				t.Errorf("%q lacks %q", e.Text, word)
			}
		}
	}
	marked := api.Settings{"input": "test", "watermark": true, "dvr": "1h", "target_duration": "4s"}
	_, err := client.Define(ctx, "tv", marked)
	refused(err, api.ReasonCostsMore, "2.05 cores more if its source has 1080p", "copied now", "twice the space", "2s instead of 4s", "--yes")
	if d, err := client.Definition(ctx, "tv"); err != nil || d.Version != api.NewChannel {
		t.Errorf("the refusal has stored %+v: %v", d, err)
	}
	for _, c := range []*api.Client{client.Confirming(true), client} { // only the switch needs it
		if _, err := c.Define(ctx, "tv", marked); err != nil {
			t.Fatal(err)
		}
	}
	_, err = client.Confirming(true).Define(ctx, "tv", api.Settings{"input": []string{}, "watermark": true, "dvr": "1h"})
	refused(err, "unmarkable", "pushed as HLS", "RTMP or SRT")
	_, err = client.Define(ctx, "radio", api.Settings{"input": "test", "ladder": "audio", "watermark": true})
	refused(err, "bad_request", "audio gets no watermark")
}

// A confirmation makes no room, and the channel stays as it is.
func TestAWatermarkIsRefusedWithoutRoom(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	client, ctx := clientAt(t, newConfigDir(t).origin("origin", `encoder: {capacity: 1, hardware: "off"}`)), t.Context()
	settings := api.Settings{"input": "test:320x180"}
	if _, err := client.Define(ctx, "tv", settings); err != nil {
		t.Fatal(err)
	}
	tier.Await(t, "the channel to be on air", func() error {
		if c, err := client.Channel(ctx, "tv"); err != nil || len(c.Renditions) == 0 {
			return fmt.Errorf("%+v: %v", c, err)
		}
		return nil
	})
	settings["watermark"] = true
	_, err := client.Confirming(true).Define(ctx, "tv", settings)
	if e, ok := errors.AsType[*api.Error](err); !ok || e.Reason != "no_capacity" || !strings.Contains(e.Text, "encoder.capacity") {
		t.Errorf("got %v", err)
	}
	if c, err := client.Channel(ctx, "tv"); err != nil || c.Encoder.Watermark != "" {
		t.Errorf("the refusal has left %+v: %v", c.Encoder, err)
	}
}

// Whoever has the key can remove a watermark, so a customer who publishes one channel does not get it.
func TestOnlyOwnEncodersGetThePictureKey(t *testing.T) {
	t.Parallel()
	url := "http://" + newConfigDir(t).origin("origin", "encoder: {ffmpeg: no-ffmpeg}").Addrs().Ingest + watermarks.PictureKeyPath
	for key, want := range map[string]int{pairKey: 200, "another-" + pairKey: 403, "": 403} {
		status, body := ask(t, "GET", url, "Authorization", "Bearer "+key)
		if status != want || (len(body) == len(watermark.PictureKey{})) != (want == 200) {
			t.Errorf("the stream key %q gets %d and %d bytes", key, status, len(body))
		}
	}
}
