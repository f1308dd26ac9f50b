package node

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/internal/protocol/api"
)

func clientAt(t *testing.T, n *running) *api.Client {
	t.Helper()
	c, err := api.New(api.Options{URL: "http://" + n.Addrs().Admin, Token: annSecret})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// Each way to delete a channel's catch-up is refused with the amount and the way to confirm, and changes nothing.
func TestAChangeThatDeletesCatchUpNeedsConfirmation(t *testing.T) {
	t.Parallel()
	n := newConfigDir(t).origin("origin", "encoder: {ffmpeg: no-ffmpeg}")
	client, ctx := clientAt(t, n), t.Context()
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	refused := func(_ any, err error) {
		t.Helper()
		e, ok := errors.AsType[*api.Error](err)
		if !ok || e.Reason != api.ReasonDeletesMedia || !strings.Contains(e.Text, "s of the catch-up of channel tv") || !strings.Contains(e.Text, "--yes") {
			t.Errorf("got %v", err)
		}
	}
	request := func(method, path, body string) (any, error) {
		var raw json.RawMessage
		if say(t, method, "http://"+n.Addrs().Admin+path, annSecret, body, &raw) == 200 {
			return nil, nil
		}
		e := new(api.Error)
		return nil, errors.Join(e, json.Unmarshal(raw, e))
	}
	own := func(dvr string) api.Settings { return api.Settings{"input": []string{}, "dvr": dvr} }
	must(client.Define(ctx, "tv", own("1h")))
	must(client.Define(ctx, "tv", own("0s"))) // it has no media yet
	before, err := client.MakeSnapshot(ctx)
	must(nil, err)
	must(client.Define(ctx, "tv", own("7d")))
	pushClip(t, n.Addrs().Ingest, pairKey, "tv")
	eventually(t, "the catch-up", func() bool { x, _ := client.Channel(ctx, "tv"); return x.Stored > 0 })

	must(client.Define(ctx, "tv", own("1d"))) // all of it is younger
	refused(client.Define(ctx, "tv", own("0s")))
	refused(client.Define(ctx, "tv", api.Settings{"input": []string{}}))
	refused(client.Remove(ctx, "tv"))
	refused(request("DELETE", api.ChannelsPath+"/tv/encoder", ""))
	refused(request("POST", "/api/v1/channels-batch", `{"channels": ["tv"], "settings": {"dvr": "0s"}}`))
	refused(request("POST", "/api/v1/channels-batch", `{"channels": ["tv"], "remove": true}`))
	restore := api.SnapshotRestore{Channels: []string{"tv"}}
	refused(client.RestoreSnapshot(ctx, before.ID, restore))
	restore.DryRun = true
	preview, err := client.RestoreSnapshot(ctx, before.ID, restore)
	if err != nil || !slices.ContainsFunc(preview.Notes, func(note string) bool { return strings.Contains(note, "this deletes up to") }) {
		t.Errorf("the preview has %q: %v", preview.Notes, err)
	}

	const key = "channels.defaults.dvr"
	must(client.ChangeSettings(ctx, api.SettingsRequest{Set: map[string]any{key: "1d"}}))
	must(client.Define(ctx, "tv", api.Settings{"input": []string{}}))
	refused(client.ChangeSettings(ctx, api.SettingsRequest{Unset: []string{key}}))
	refused(client.RestoreSnapshot(ctx, before.ID, api.SnapshotRestore{Settings: []string{key}}))
	if x, _ := client.Channel(ctx, "tv"); x.Stored.Duration() < 8*time.Second {
		t.Errorf("the channel has %v left", x.Stored.Duration())
	}
	must(request("POST", "/api/v1/channels-batch?confirm=true", `{"channels": ["tv"], "remove": true}`))
	if x, _ := client.Channel(ctx, "tv"); x.State != api.Removed {
		t.Errorf("it is %s", x.State)
	}
}

// The file's dvr replaces the longer one of the settings. A reload is refused, and a start keeps the media for now.
func TestAConfigFileDeletesNoCatchUpAtOnce(t *testing.T) {
	t.Parallel()
	d := newConfigDir(t)
	n := d.origin("origin", "encoder: {ffmpeg: no-ffmpeg}")
	d.set(n, `"channels.defaults.dvr": "1d"`)
	pushClip(t, n.Addrs().Ingest, pairKey, "tv")
	eventually(t, "the catch-up", func() bool { x, _ := clientAt(t, n).Channel(t.Context(), "tv"); return x.Stored > 0 })
	const off = "encoder: {ffmpeg: no-ffmpeg}, channels: {defaults: {dvr: 0s}}"
	text, err := os.ReadFile(filepath.Join(d.dir, "origin.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	d.write("origin.yaml", strings.Replace(string(text), "encoder: {ffmpeg: no-ffmpeg}", off, 1))
	if _, err := n.Reload(); err == nil || !strings.Contains(err.Error(), "of the catch-up of channel tv") {
		t.Errorf("the reload: %v", err)
	}
	n.stop()
	if n.wait(t) != nil {
		t.Fatal(n.log)
	}
	n = d.origin("origin", off)
	if _, text := ask(t, "GET", "http://"+n.Addrs().Admin+"/-/ready", "Authorization", "Bearer "+annSecret); !strings.Contains(text, "tv (0s instead of") {
		t.Errorf("the status is %s", text)
	}
}

// A channel that was sold by its name and limited to a country gets next week's times, and then next week's viewers.
func TestAFormerReplayKeepsItsPackagesAndCountries(t *testing.T) {
	tier.Long(t)
	t.Run("limited", func(t *testing.T) { keepsItsAudience(t, `["DE"]`, []string{"DE"}) })
	t.Run("everywhere", func(t *testing.T) { keepsItsAudience(t, `["all"]`, nil) })
}

func keepsItsAudience(t *testing.T, countries string, want []string) {
	t.Parallel()
	d := newConfigDir(t)
	n := d.origin("origin", "encoder: {ffmpeg: no-ffmpeg}, channels: {defaults: {dvr: 2h}}, "+withSecret)
	client, ctx := clientAt(t, n), t.Context()
	plan := func(start time.Time) {
		t.Helper()
		if _, err := client.Define(ctx, "final", api.Settings{"input": []string{}, "start": start.UTC().Format(time.RFC3339)}); err != nil {
			t.Fatal(err)
		}
	}
	called[api.Package](t, n, 201, "PUT", "/api/v1/packages/cup", `{"channels": ["final"]}`)
	called[api.Rights](t, n, 200, "PUT", "/api/v1/rights/channels/final", `{"countries": `+countries+`}`)
	plan(time.Now().Add(-time.Minute))
	pushClip(t, n.Addrs().Ingest, pairKey, "final")
	if _, err := client.End(ctx, "final"); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the airing", func() bool {
		_, text := ask(t, "GET", "http://"+n.Addrs().Viewers+"/catalog/lineup.json")
		return strings.Contains(text, `"end":`) && !strings.Contains(text, "no_replay")
	})
	if _, err := client.Resume(ctx, "final"); err != nil {
		t.Fatal(err)
	}
	plan(time.Now().Add(7 * 24 * time.Hour))
	called[api.Package](t, n, 201, "PUT", "/api/v1/packages/league", `{"channels": ["final"]}`)
	called[api.Rights](t, n, 200, "PUT", "/api/v1/rights/channels/final", `{"countries": ["US"]}`)

	var cup api.Package
	eventually(t, "the recording in its package", func() bool {
		cup = called[api.Package](t, n, 200, "GET", "/api/v1/packages/cup", "")
		return len(cup.Videos) == 1 && len(cup.Warnings) == 0
	})
	rights := called[api.Rights](t, n, 200, "GET", "/api/v1/rights/videos/"+cup.Videos[0], "")
	league := called[api.Package](t, n, 200, "GET", "/api/v1/packages/league", "")
	if !slices.Equal(rights.Countries, want) || len(league.Videos) > 0 {
		t.Errorf("it plays in %v, and the later package has %v", rights.Countries, league.Videos)
	}
}
