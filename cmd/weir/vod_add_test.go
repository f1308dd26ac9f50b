package main

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/internal/protocol/api"
	"weir/node/config"
	"weir/origin/jobs"
)

// A file in the library or the watched folder can be given all that weir vod add can give one.
func TestEachFlagOfVODAddHasAKey(t *testing.T) {
	keys, flags := config.Keys(reflect.TypeFor[config.VOD]()), 0
	for _, command := range commandLine().Model.Leaves(true) {
		if command.Path() != "vod add" {
			continue
		}
		for _, flag := range command.Flags {
			ofCommand := slices.Contains([]string{"no-wait", "json", "timeout", "config"}, flag.Name) || strings.HasPrefix(flag.Name, "admin")
			flags++
			if !ofCommand && !slices.Contains(keys, strings.ReplaceAll(flag.Name, "-", "_")) {
				t.Errorf("--%s has no key below vod", flag.Name)
			}
		}
	}
	if flags < reflect.TypeFor[api.JobOptions]().NumField() {
		t.Errorf("weir vod add has only %d flags", flags)
	}
}

// A flag turns off what the origin's config has turned on, and a flag that is left out says nothing.
func TestFlagsOfVODAddTurnOptionsOff(t *testing.T) {
	f := func(flags, want string) {
		t.Helper()
		parsed, err := commandLine().Parse(strings.Fields("vod add sintel.mkv " + flags))
		if err != nil {
			t.Fatal(err)
		}
		got, err := json.Marshal(parsed.Selected().Target.Interface().(vodAddCmd).options())
		if err != nil || string(got) != want {
			t.Errorf("%q sends %s (%v), want %s", flags, got, err, want)
		}
	}
	f("", `{}`)
	f("--field-rate --accept-damage --loudness=-23", `{"accept_damage":true,"field_rate":true,"loudness":-23}`)
	f("--no-field-rate --accept-damage=false --loudness=0 --burn-subtitles none", `{"burn_subtitles":"none","off":["accept_damage","field_rate","loudness"]}`)
}

// A script gives the same flags to files and to folders of HLS, which are not encoded.
func TestAFolderOfHLSTakesFlagsThatTurnOptionsOff(t *testing.T) {
	dir := t.TempDir()
	fileWith(t, dir, "index.m3u8", "#EXTM3U\n#EXT-X-TARGETDURATION:2\n#EXTINF:2,\n0.ts\n#EXT-X-ENDLIST\n")
	fileWith(t, dir, "0.ts", "media")
	origin := "http://" + unusedAddr(t)
	for flag, want := range map[string]string{
		"--accept-damage=false": "is the origin up", "--loudness=0": "is the origin up", "--burn-subtitles=": "is the origin up",
		"--accept-damage": "is not encoded", "--loudness=-23": "is not encoded",
	} {
		_, _, errs := weir(t, "", "vod", "add", dir, "film", flag, "--admin", origin)
		if !strings.Contains(errs, want) {
			t.Errorf("%s: %s", flag, errs)
		}
	}
}

// The time that the command waits for an origin counts from the failure, however long the upload had lasted by then.
func TestAnAdditionWaitsFromWhenTheOriginFails(t *testing.T) {
	tier.Long(t)
	f := func(failures int64) error {
		t.Helper()
		var requests atomic.Int64
		origin := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body)
			nth := requests.Add(1)
			if nth <= failures {
				panic(http.ErrAbortHandler)
			}
			w.Header().Set("Content-Type", "application/json")
			_ = json.NewEncoder(w).Encode(api.Job{Film: "film", State: api.JobDone})
		}))
		defer origin.Close()
		path := filepath.Join(t.TempDir(), "film.mkv")
		if err := os.WriteFile(path, []byte("film"), 0o600); err != nil {
			t.Fatal(err)
		}
		src, err := jobs.NewSource(path)
		if err != nil {
			t.Fatal(err)
		}
		client, err := api.New(api.Options{URL: origin.URL})
		if err != nil {
			t.Fatal(err)
		}
		a := &addition{client: client, src: src, job: api.Job{Film: "film", State: api.JobUploading, Size: src.Size}, patience: time.Nanosecond, meter: newMeter(io.Discard)}
		return a.follow(t.Context())
	}
	if err := f(2); err != nil { // the upload, and the question after it
		t.Errorf("the command gives up at the first failure: %v", err)
	}
	if f(4) == nil {
		t.Error("the command never gives up")
	}
}
