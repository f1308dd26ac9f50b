package membership

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"weir/internal/protocol/api"
	"weir/internal/transport/tunnel"
	"weir/node/config"
	"weir/node/system/statedir"
)

// leftMachine returns the config of an origin that has left, and has the files of a list below top, with its state in state.
func leftMachine(t *testing.T, files string, others ...machine) (cfg *config.Serve, top string) {
	top, cfg = t.TempDir(), new(config.Serve)
	cfg.State = filepath.Join(top, "state")
	cfg.Origin.Store.Dir = filepath.Join(cfg.State, config.OriginDir)
	self := machine{Key: "self", Role: api.PartOrigin, State: api.MachineLeft}
	s := &state{OwnKey: tunnel.NewKey(), ServiceKey: tunnel.NewKey(), Self: self, View: view{Origins: append(others, self)}}
	s.Role, s.Layer = api.PartOrigin, config.Layer{"edge.alerts.to": "https://ntfy.sh/hush"}
	must(t, s.write(cfg.State))
	for name := range strings.FieldsSeq(files) {
		must(t, writeFile(filepath.Join(top, name), nil))
	}
	return cfg, top
}

// remaining returns the files below top after a start, but for those that say that the machine has left.
func remaining(t *testing.T, cfg *config.Serve, top string) (all []string) {
	if err := Check(cfg); !errors.Is(err, ErrLeft) {
		t.Fatal(err)
	}
	must(t, fs.WalkDir(os.DirFS(top), ".", func(name string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() && name != "state/keys/membership.json" && name != "state/serve.lock" {
			all = append(all, name)
		}
		return err
	}))
	return all
}

func sorted(files string) []string { return slices.Sorted(strings.FieldsSeq(files)) }

var otherOrigin = machine{Key: "other", Role: api.PartOrigin, State: api.MachineJoined}

func TestAMachineThatHasLeftKeepsOnlyItsMediaAndWhatIsNotWeirs(t *testing.T) {
	const (
		stays = `state/origin/live/news/1.log state/origin/vod/a/asset.json state/origin/objects/films/b state/origin/jobs/c/source
			state/origin/library/d.mkv state/left-1/origin/vod/e state/notes.txt state/edge/store/live/f`
		goes = `state/keys/pull.key state/keys/shared/a state/keys/invented-later state/edge/invented/later state/edge/viewers/history/a
			state/origin/records.db state/origin/snapshots/a.zip state/origin/jobs/c.json state/left-1/keys/links.pem state/edge/store/records.db`
	)
	cfg, top := leftMachine(t, stays+" "+goes, otherOrigin)
	cfg.Origin.VOD.Library = filepath.Join(top, "state/origin/library")
	cfg.Origin.Store.Dir = filepath.Join(top, "state/edge/store")
	if got := remaining(t, cfg, top); !slices.Equal(got, sorted(stays)) {
		t.Errorf("it has kept %q", got)
	}
	text, err := os.ReadFile(keyPath(cfg.State, config.MembershipFile))
	if err != nil || strings.Contains(string(text), "hush") || strings.Contains(string(text), "service_key") {
		t.Errorf("its membership is %s: %v", text, err)
	}
}

// The operator may keep other things on that disk.
func TestADirectoryElsewhereLosesOnlyWhatTheTableLists(t *testing.T) {
	const stays = "disk/live/news/1.log disk/movie.mkv disk/private/a viewers/2027-01-01.json"
	cfg, top := leftMachine(t, stays+" disk/records.db disk/drm.secret disk/snapshots/a.zip viewers/history/a", otherOrigin)
	cfg.Origin.Store.Dir, cfg.Edge.Viewers.Dir = filepath.Join(top, "disk"), filepath.Join(top, "viewers")
	if got := remaining(t, cfg, top); !slices.Equal(got, sorted(stays)) {
		t.Errorf("it has kept %q", got)
	}
}

func TestNothingIsErasedThatIsStillNeeded(t *testing.T) {
	const records = "state/origin/records.db"
	cfg, top := leftMachine(t, records, machine{Key: "other", Role: api.PartOrigin, State: api.MachineLeft})
	if got := remaining(t, cfg, top); !slices.Equal(got, sorted(records)) {
		t.Errorf("of two origins that have removed each other, one has kept %q", got)
	}
	cfg, top = leftMachine(t, records, otherOrigin)
	lock, err := statedir.Lock(cfg.State)
	must(t, err)
	defer lock.Close()
	if got := remaining(t, cfg, top); !slices.Equal(got, sorted(records)) {
		t.Errorf("an origin that still hands its channels over has kept %q", got)
	}
}
