package node

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"weir/internal/protocol/api"
	"weir/internal/transport/web"
	"weir/node/config"
	"weir/node/control/reports"
	"weir/origin/backup"
)

// Without the key, nothing that was marked can be traced.
func TestTheKeyForWatermarksOutlastsARestoreAndIsInSnapshots(t *testing.T) {
	t.Parallel()
	cfg, ctx := profilesOrigin(t), t.Context()
	o := newOperator(t, cfg)
	before := o.makesSnapshot()
	key, err := o.origin.watermarks.Pictures(ctx)
	if err != nil {
		t.Fatal(err)
	}
	o.restores(before, api.SnapshotRestore{All: []string{"subscribers", "packages", "channels", "settings"}, Overwrite: true}, "0 0 0")
	if now, err := o.origin.watermarks.All(ctx); len(now) != 1 || now[0].Pictures != key {
		t.Errorf("an older snapshot has changed the key: %v", err)
	}
	files, _ := filepath.Glob(filepath.Join(cfg.Store.Dir, backup.SnapshotsDir, "*"+o.makesSnapshot()+"*"))
	var unpacked bytes.Buffer
	for _, file := range files {
		if err := backup.Unpack(ctx, file, &unpacked, io.Discard); err != nil {
			t.Fatal(err)
		}
	}
	if stored, _ := json.Marshal(key); !bytes.Contains(unpacked.Bytes(), stored) {
		t.Errorf("the snapshot %q lacks the key", files)
	}
}

// An edge of an earlier release would send variant A to all.
func TestAWatermarkIsRefusedDuringAnUpgrade(t *testing.T) {
	t.Parallel()
	o, ctx := newOperator(t, profilesOrigin(t)), t.Context()
	post := &web.Request{Method: http.MethodPost, Body: strings.NewReader(`{"id": "1", "name": "old-edge"}`)}
	resp, err := o.reports.exchange.ServeOrigin(post, reports.Member)
	if err != nil {
		t.Fatal(err)
	}
	resp.Close()
	_, err = o.Confirming(true).Define(ctx, "tv", api.Settings{"input": "test", "watermark": true})
	if err == nil || !strings.Contains(err.Error(), "upgrade old-edge first") {
		t.Error(err)
	}
}

func TestAnOpenOriginWarnsOfItsMarkedChannels(t *testing.T) {
	f := func(listen, mode string, marked []string, want int) {
		t.Helper()
		cfg := &config.Origin{}
		cfg.Listen, cfg.Access.Mode = listen, mode
		if got := bypassWarnings(cfg, func() []string { return marked }); len(got) != want {
			t.Errorf("%s, %s, %q: %v", listen, mode, marked, got)
		}
	}
	f(":8080", config.AccessOpen, []string{"news"}, 1)
	f(":8080", config.AccessOpen, nil, 0)
	f(":8080", config.AccessPullKey, []string{"news"}, 0)
	f("127.0.0.1:8080", config.AccessOpen, []string{"news"}, 0)
}
