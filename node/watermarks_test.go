package node

import (
	"bytes"
	"encoding/json"
	"io"
	"path/filepath"
	"testing"

	"weir/internal/protocol/api"
	"weir/origin/backup"
)

// Without the key, nothing that was marked can be traced.
func TestTheKeyForWatermarksOutlastsARestoreAndIsInSnapshots(t *testing.T) {
	t.Parallel()
	cfg, ctx := profilesOrigin(t), t.Context()
	o := newOperator(t, cfg)
	before := o.makesSnapshot()
	key, err := o.origin.Components().Watermarks.Pictures(ctx)
	if err != nil {
		t.Fatal(err)
	}
	o.restores(before, api.SnapshotRestore{All: []string{"subscribers", "packages", "channels", "settings"}, Overwrite: true}, "0 0 0")
	if now, err := o.origin.Components().Watermarks.All(ctx); len(now) != 1 || now[0].Pictures != key {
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
