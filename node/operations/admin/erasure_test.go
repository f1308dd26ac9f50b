package admin

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/protocol/api"
	"weir/internal/storage/records"
	"weir/node/internal/operations/journal"
)

func TestEachEntryAboutARemovedSubscriberLosesTheirName(t *testing.T) {
	const name = "Ann: the 2nd, or so"
	isRemoved := func(n string) bool { return n == name }
	f := func(action, object, want string) {
		t.Helper()
		if got := objectWithout(isRemoved, &api.Change{Action: action, Object: object}); got != want {
			t.Errorf("%s of %q becomes %q, want %q", action, object, got, want)
		}
	}
	for _, op := range api.Operations() {
		switch {
		case op.Audit != api.Listed: // an import has no object
		case strings.Contains(op.Route, "/subscribers/{name}"):
			f(op.Summary, name, erasedObject)
			f(op.Summary, "Ann", "Ann")
			f(actionPassOn, strings.Replace(op.Route, "{name}", name, 1), erasedObject)
		case op.ID == "endSessions":
			f(op.Summary, name, erasedObject)
			f(op.Summary, "account "+name, erasedObject)
			f(actionLiftBlock, "device 5f3a "+name, erasedObject)
		case op.ID == "revoke":
			f(op.Summary, name, erasedObject)
			f(actionRevoke, "subject "+name, erasedObject)
			f(actionLiftRevoked, "subject "+name, erasedObject)
			f(actionRevoke, "issuer "+name, "issuer "+name)
		case op.ID == "removeSubscribers":
			f(op.Summary, "(2) bob, "+name, "(2)")
		default: // a channel or an operator may have the same name
			f(op.Summary, name, name)
		}
	}
	soon, later := time.Unix(2e9, 0), time.Unix(3e9, 0)
	states := []api.Subscriber{{}, {Expires: soon}, {Expires: later}, {Suspended: true},
		{Passes: map[string]time.Time{"cup": soon}}, {Passes: map[string]time.Time{"cup": later}}}
	for i, before := range states {
		for j, after := range states {
			after.Name = name
			if i != j {
				s := specify(before, after).(specified)
				f(s.action, s.detail, erasedObject)
			}
		}
	}
}

func TestTheNameLeavesTheStoreOfTheChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, err := records.Open(records.Options{})
		if err != nil {
			t.Fatal(err)
		}
		defer db.Close()
		file := filepath.Join(t.TempDir(), "changes.jsonl")
		for _, store := range []func() journal.Store{
			func() journal.Store { return journal.InFile(file) },
			func() journal.Store { return journal.InRecords(db, records.ChangeKind) },
		} {
			changes := NewChanges(store(), nil)
			for i, name := range []string{"zoltana", "bob"} {
				if err := changes.Add(api.Change{Time: time.Unix(int64(i), 0), By: "shop", Action: "Remove a subscriber", Object: name}); err != nil {
					t.Fatal(err)
				}
			}
			ctx, stop := context.WithTimeout(t.Context(), 2*eraseEvery)
			_ = EraseNames(ctx, changes, func(name string) bool { return name == "zoltana" })
			stop()
			for _, list := range []*Changes{changes, NewChanges(store(), nil)} {
				all, err := list.Newest()
				got := ""
				for c := range all {
					got += fmt.Sprintf("%s: %s. ", c.By, c.Object)
				}
				if got != "shop: bob. shop: a removed subscriber. " || err != nil {
					t.Error(got, err)
				}
			}
		}
		if text, err := os.ReadFile(file); err != nil || strings.Contains(string(text), "zoltana") {
			t.Errorf("the file has %s, %v", text, err)
		}
	})
}

// The refusals of these operations quote the name that the request has.
func TestTheLogOfARequestNamesNoSubscriber(t *testing.T) {
	for _, id := range []string{"setSubscriber", "removeSubscribers", "importSubscribers", "endSessions", "revoke"} {
		var log strings.Builder
		op := api.Lookup(id)
		r := httptest.NewRequest(http.MethodPost, strings.Replace(op.Path(), "{name}", "zoltana", 1), nil)
		logChange(slog.New(slog.NewTextHandler(&log, nil)), op, caller{}, r, http.StatusConflict, api.Errorf(http.StatusConflict, "exists", "zoltana exists"))
		if strings.Contains(log.String(), "zoltana") || !strings.Contains(log.String(), "error=exists") {
			t.Error(log.String())
		}
	}
}
