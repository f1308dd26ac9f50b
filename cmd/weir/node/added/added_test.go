package added

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// Added and stopped channels stay so after a restart, and other users cannot read their passwords.
func TestChangesSurviveARestart(t *testing.T) {
	file := filepath.Join(t.TempDir(), "channels.json")
	f := func(change func(*Channels) error, names []string, stopped ...string) {
		t.Helper()
		c, err := Read(file)
		if err != nil {
			t.Fatal(err)
		}
		if err := change(c); err != nil {
			t.Error(err)
		}
		if c, err = Read(file); err != nil {
			t.Fatal(err)
		}
		if got := c.Names(); !slices.Equal(got, names) {
			t.Errorf("added: %v", got)
		}
		for _, name := range []string{"news", "sport"} {
			if got := c.IsStopped(name); got != slices.Contains(stopped, name) {
				t.Errorf("%s is stopped: %v", name, got)
			}
		}
	}
	added := []string{"news"}
	f(func(c *Channels) error { return c.Define("news", json.RawMessage(`{"input": "test"}`)) }, added)
	f(func(c *Channels) error { return c.SetOnAir("news", false) }, added, "news")
	f(func(c *Channels) error { return c.SetOnAir("sport", false) }, added, "news", "sport") // the config file has its inputs
	f(func(c *Channels) error { return c.SetOnAir("news", true) }, added, "sport")
	f(func(c *Channels) error { return c.SetOnAir("sport", true) }, added)
	f(func(c *Channels) error { return c.Remove("news") }, nil)
	if i, err := os.Stat(file); err != nil || i.Mode().Perm() != 0o600 {
		t.Error(i.Mode(), err)
	}
}

// A change that cannot be written to the file does not take effect.
func TestAChannelThatCannotBeKeptIsNotAdded(t *testing.T) {
	c, err := Read(filepath.Join(t.TempDir(), "missing", "channels.json"))
	if err != nil {
		t.Fatal(err)
	}
	if err := c.Define("news", json.RawMessage(`{"input": "test"}`)); err == nil || c.Definition("news") != nil {
		t.Errorf("%v, %s", err, c.Definition("news"))
	}
}

// A tool such as jq may leave "null" in the file.
func TestFileWithNullHasNoChannels(t *testing.T) {
	file := filepath.Join(t.TempDir(), "channels.json")
	if err := os.WriteFile(file, []byte("null\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	c, err := Read(file)
	if err != nil {
		t.Fatal(err)
	}
	if err := c.SetOnAir("news", false); err != nil || !c.IsStopped("news") {
		t.Error("the channel was not stopped:", err)
	}
}

// An origin that encodes nothing looks a channel up for each request of a live playlist.
func TestALookupTakesNoLockAndAllocatesNothing(t *testing.T) {
	c, _ := Read("")
	c.mu.Lock() // as during a write to a slow disk
	defer c.mu.Unlock()
	if n := testing.AllocsPerRun(10, func() { c.Definition("pushed") }); n != 0 {
		t.Errorf("%v allocations", n)
	}
}
