package config

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

func serveOn(t *testing.T, memory, disk Size, text string) *Serve {
	t.Helper()
	keys, err := NewKeys()
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(write(t, "weir.yaml", "state: /state\n"+text), "weir.yaml")
	h := host{memory: memory, from: "machine", disk: func(string) int64 { return int64(disk) }}
	c, _, err := loadServe(file, nil, keys, h)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// A large machine carries more channels without a config, and a small one is not overcommitted.
func TestTheMemoriesOfServeFollowTheMachine(t *testing.T) {
	f := func(memory Size, text, want string) {
		t.Helper()
		c := serveOn(t, memory, TiB, text)
		if got := fmt.Sprint(c.Origin.Store.Memory, c.Edge.Cache.Memory); got != want {
			t.Errorf("%s with %q: %s, want %s", memory, text, got, want)
		}
		if _, both := c.MemoryConfig(); c.Origin.MediaMemory() != both {
			t.Errorf("FFmpeg leaves %s to media, want %s", c.Origin.MediaMemory(), both)
		}
	}
	f(24*GiB, "", "6GiB 4GiB")
	f(512*MiB, "", "128MiB 85MiB")
	f(189*MiB, "", "47MiB 31MiB")
	f(32*MiB, "", "16MiB 16MiB")
	f(0, "", "768MiB 256MiB")
	f(24*GiB, "origin: {store: {memory: 768MiB}}", "768MiB 4GiB")
	f(20*GiB, "origin: {store: {memory: 13GiB}}", "13GiB 1GiB")
	f(20*GiB, "edge: {cache: {memory: 17GiB}}", "768MiB 17GiB")
	f(GiB, "origin: {channels: {news: {memory: 300MiB}}}\nedge: {cache: {young: 150MiB}}", "300MiB 200MiB")
	f(GiB, "origin: {ingest: {max_upload: 400MiB}}\nedge: {cache: {max_object: 64MiB}}", "400MiB 256MiB")
}

// No disk gives the DVR less than 10 GiB if it can hold them.
func TestTheRoomOfTheDVRFollowsTheDisk(t *testing.T) {
	f := func(disk Size, text, want string) {
		t.Helper()
		o := serveOn(t, GiB, disk, text).Origin
		headroom, _ := o.DVRHeadroom()
		if got := fmt.Sprint(o.Store.Max, o.Store.KeepFree, headroom); got != want {
			t.Errorf("%s with %q: %s, want %s", disk, text, got, want)
		}
	}
	f(1000*GiB, "", "500GiB 1GiB 101GiB")
	f(15*GiB, "", "10GiB 1GiB 2560MiB")
	f(640*MiB, "", "640MiB 64MiB 128MiB")
	f(40*MiB, "", "64MiB 16MiB 20MiB")
	f(0, "", "10GiB 1GiB 0B")
	f(TiB, "origin: {store: {max: 0B}}", "0B 1GiB 0B")
	f(5*GiB, "origin: {store: {max: 1GiB, keep_free: 2GiB}}", "1GiB 2GiB 0B")
}

// A large audience's history must not take a small disk from the DVR.
func TestTheRoomOfTheHistoryFollowsTheDisk(t *testing.T) {
	f := func(disk Size, text string, want Size) {
		t.Helper()
		if got := serveOn(t, GiB, disk, text).Edge.Viewers.HistoryMax; got != want {
			t.Errorf("%s with %q: %s, want %s", disk, text, got, want)
		}
	}
	f(TiB, "", 16*GiB)
	f(20*GiB, "", 2*GiB)
	f(100*MiB, "", 64*MiB)
	f(20*GiB, "edge: {viewers: {history_max: 8GiB}}", 8*GiB)
}

// The size of a ZFS dataset changes all the time, which is no change of the config.
func TestAReloadIgnoresAChangeOfTheMachine(t *testing.T) {
	old, next := serveOn(t, 8*GiB, TiB, ""), serveOn(t, 9*GiB, 2*TiB, "")
	changes := fmt.Sprint(Diff(&old.Origin, &next.Origin), Diff(&old.Edge, &next.Edge)) // the secrets differ
	if strings.Contains(changes, "store.") || strings.Contains(changes, ".memory") {
		t.Errorf("changed: %v", changes)
	}
	next = serveOn(t, 8*GiB, TiB, "origin: {store: {max: 1GiB}}")
	if changes := fmt.Sprint(Diff(&old.Origin, &next.Origin)); !strings.Contains(changes, "store.max") {
		t.Errorf("with a store.max, changed: %v", changes)
	}
}

func TestOriginsAndEdgesFollowGOMEMLIMIT(t *testing.T) {
	for _, limit := range []string{"384MiB", "393216KiB", "402653184B", "402653184"} {
		t.Setenv("GOMEMLIMIT", limit)
		o, _, err := LoadOrigin("")
		if err != nil {
			t.Fatal(err)
		}
		e, _, err := LoadEdge("", Flag{Name: "--origin", Key: "origins", Values: []string{"http://127.0.0.1:8080"}})
		if err != nil {
			t.Fatal(err)
		}
		for key, text := range map[string][]byte{"store.memory": o.Effective(), "cache.memory": e.Effective()} {
			comment := "# " + key + " is 128MiB by default, for 384MiB of memory (GOMEMLIMIT).\n"
			if !strings.Contains(string(text), comment) || !strings.Contains(string(text), " memory: 128MiB\n") {
				t.Errorf("GOMEMLIMIT=%s: %s is not 128MiB in\n%s", limit, key, text)
			}
		}
	}
}
