package operators

import (
	"bytes"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench/tier"
	"weir/internal/protocol/api"
	"weir/internal/storage/records"
	"weir/internal/transport/web"
)

const password = "caf\u00e9 by the river"

var home, elsewhere = netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("192.0.2.2")

func withAnn(t *testing.T) *Accounts {
	t.Helper()
	db, err := records.Open(records.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	s := New(Options{Records: db, Lasts: true})
	if _, err := s.Add(t.Context(), api.OperatorRequest{Name: "Ann", Password: "\ufeff" + password + "\r\n"}); err != nil {
		t.Fatal(err)
	}
	return s
}

// A password from a file of Notepad works on a phone, which capitalises the name and encodes the accent otherwise.
func TestOnlyTheRightPasswordLogsIn(t *testing.T) {
	tier.Long(t)
	s := withAnn(t)
	f := func(name, password, reason string) {
		t.Helper()
		o, err := s.Verify(t.Context(), name, password, home)
		if web.ReasonOf(err) != reason || (o.Name == "ann") != (reason == "") {
			t.Errorf("%q with %q is %+v: %v", name, password, o, err)
		}
	}
	f("Ann ", "cafe\u0301 by the river", "")
	f("ann", strings.ToUpper(password), api.ReasonPassword)
	f("bob", password, api.ReasonPassword)
	f("", "", api.ReasonPassword)
}

func TestRecordsHaveOnlySaltedHashes(t *testing.T) {
	s := withAnn(t)
	if _, err := s.Add(t.Context(), api.OperatorRequest{Name: "bob", Password: password}); err != nil {
		t.Fatal(err)
	}
	ann, _ := s.read(t.Context(), "ann")
	bob, _ := s.read(t.Context(), "bob")
	if bytes.Contains(ann.Value, []byte("river")) || bytes.Equal(accountOf(ann).Hash.Sum, accountOf(bob).Hash.Sum) {
		t.Errorf("the records are %s and %s", ann.Value, bob.Value)
	}
}

func TestABadOperatorIsRefusedAtItsField(t *testing.T) {
	s := withAnn(t)
	f := func(name, password, field, text string) {
		t.Helper()
		_, err := s.Add(t.Context(), api.OperatorRequest{Name: name, Password: password})
		if got := api.FieldsOf(err); len(got) != 1 || got[0].Field != field || !strings.Contains(got[0].Text, text) {
			t.Errorf("%q with %q: %v", name, password, err)
		}
	}
	f("ANN", password, "name", "already")
	f("a~b", password, "name", "letters")
	f("bob", "   too short   ", "password", "at least 12")
	f("bob", strings.Repeat("x", 257), "password", "at most 256")
	f("bob", "first line\nsecond line", "password", "line break")
	f("bob@example.com", "Bob@example.com", "password", "differ")
}

// Guesses that come at once are limited too, and the operator still logs in from their own address.
func TestWrongPasswordsAreRateLimited(t *testing.T) {
	tier.Long(t)
	synctest.Test(t, func(t *testing.T) {
		s := withAnn(t)
		try := func(password string, from netip.Addr) string {
			_, err := s.Verify(t.Context(), "ann", password, from)
			return web.ReasonOf(err)
		}
		reasons := make([]string, 30)
		started := time.Now()
		var guessing sync.WaitGroup
		for i := range reasons {
			guessing.Go(func() { reasons[i] = try("the same wrong one", elsewhere) })
		}
		guessing.Wait()
		if took := time.Since(started); took != 2*time.Second {
			t.Errorf("the guesses were checked in %v, want five a second", took)
		}
		if checked := strings.Count(strings.Join(reasons, " "), api.ReasonPassword); checked != 10 {
			t.Errorf("%d guesses were checked: %v", checked, reasons)
		}
		if there, here := try(password, elsewhere), try(password, home); there != "rate" || here != "" {
			t.Errorf("the right password gets %q at the guesser's address, and %q at another", there, here)
		}
		time.Sleep(11 * time.Second)
		if got := try(password, elsewhere); got != "" {
			t.Errorf("after the wait it gets %q", got)
		}
	})
}

func TestAnOutdatedChangeGivesNoRightsBack(t *testing.T) {
	s := withAnn(t)
	shown, _ := s.Find(t.Context(), "ann")
	if _, err := s.Change(t.Context(), "ann", api.OperatorChange{ReadOnly: new(true), Version: shown.Version}); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Change(t.Context(), "ann", api.OperatorChange{ReadOnly: new(false), Version: shown.Version}); web.ReasonOf(err) != "changed" {
		t.Errorf("the outdated change ends with %v", err)
	}
}
