package added

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weir/internal/storage/records"
)

// Added and stopped channels stay so after a restart, with only a store or only a file. Other users cannot read their
// passwords.
func TestChangesSurviveARestart(t *testing.T) {
	dir := t.TempDir()
	for _, s := range []*site{{t: t, store: filepath.Join(dir, "records.db")}, {t: t, file: filepath.Join(dir, "channels.json")}} {
		f := func(err error, want string) {
			t.Helper()
			s.must(err)
			s.restart()
			s.has(want)
		}
		s.restart()
		f(s.Define("news", json.RawMessage(`{"input": "test"}`)), "news=test")
		f(s.SetOnAir("news", false), "news=test(stopped)")
		f(s.SetOnAir("sport", false), "news=test(stopped) sport=(stopped)") // the config file has its inputs
		if got := s.Names(); len(got) != 1 || len(s.Stopped()) != 2 {
			t.Errorf("added %v, stopped %v", got, s.Stopped())
		}
		f(s.SetOnAir("news", true), "news=test sport=(stopped)")
		f(s.SetOnAir("sport", true), "news=test")
		f(s.Remove("news"), "")
		if i, err := os.Stat(s.store + s.file); err != nil || i.Mode().Perm() != 0o600 {
			t.Error(i.Mode(), err)
		}
	}
}

// A change that cannot be written to the file does not take effect.
func TestAChannelThatCannotBeKeptIsNotAdded(t *testing.T) {
	s := &site{t: t, file: filepath.Join(t.TempDir(), "missing", "channels.json")}
	s.restart()
	if err := s.Define("news", json.RawMessage(`{"input": "test"}`)); err == nil || !strings.Contains(err.Error(), "encoder.channels_file") || s.Definition("news") != nil {
		t.Errorf("%v, %s", err, s.Definition("news"))
	}
}

// A lone origin runs what its file says, whichever tool saved it, and also after a backup of it was put back.
func TestTheFileOfALoneOriginWins(t *testing.T) {
	s, _ := sites(t)
	s.paired = false
	s.add("news", "one")
	backup := s.read()
	s.startWith("null\n") // as jq may leave it
	s.has("")
	s.startWith("\ufeff{\r\n\"sport\": {\"input\": \"two\"}}\r\n")
	s.has("sport=two")
	s.startWith(backup)
	s.has("news=one")
}

// An origin that encodes nothing looks a channel up for each request of a live playlist.
func TestALookupTakesNoLockAndAllocatesNothing(t *testing.T) {
	s := &site{t: t}
	s.restart()
	s.mu.Lock() // as during a write to a slow disk
	defer s.mu.Unlock()
	if n := testing.AllocsPerRun(10, func() { s.Definition("pushed") }); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

// heldStore calls held before each write.
type heldStore struct {
	records.Store
	held func()
}

func (s heldStore) Write(ctx context.Context, changes ...records.Change) error {
	s.held()
	return s.Store.Write(ctx, changes...)
}

// A fleet's node reads the channels before it follows a move, so it must not wait for an operator's change that hangs in
// the database. That change still replaces only the version that it has read.
func TestReadersDoNotWaitForAChangeThatHangs(t *testing.T) {
	other := newSite(t)
	other.file = ""
	other.restart()
	var c *Channels
	read := func(input string) {
		other.add("news", input)
		version := make(chan string, 1)
		go func() { c.Sync(); version <- c.Version("news") }()
		select {
		case v := <-version:
			if v != other.Version("news") || !strings.Contains(string(c.Definition("news")), input) {
				t.Errorf("the reader has %s in version %s, want %s", c.Definition("news"), v, input)
			}
		case <-time.After(5 * time.Second):
			t.Error("the reader waits for the change")
		}
	}
	held := func() { read("one") }
	c, err := Open(Options{Records: heldStore{other.db, func() { held() }}, Log: slog.New(slog.DiscardHandler)})
	other.must(err)
	other.must(c.Define("sport", json.RawMessage(`{"input": "test"}`)))

	held = func() {}
	err = c.Update("news", func(string) (json.RawMessage, error) {
		read("two")
		return json.RawMessage(`{"input": "three"}`), nil
	})
	if !errors.Is(err, records.ErrChanged) {
		t.Errorf("the change has replaced a version that it had not read: %v", err)
	}
}
