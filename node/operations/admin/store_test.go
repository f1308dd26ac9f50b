package admin

import (
	"encoding/json"
	"log/slog"
	"net/http/httptest"
	"reflect"
	"strings"
	"testing"

	"weir/internal/protocol/api"
	"weir/internal/storage/records"
)

// Read-only operators may list conflicts, so no response has the password of a channel's input.
func TestConflictsShowValuesWithoutTheirSecrets(t *testing.T) {
	db, err := records.Open(records.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	const secret = `{"input": ["http://host/?pw=secret"], "title": "News"}`
	for key, lost := range map[string]json.RawMessage{"news": json.RawMessage(secret), "removed": nil} {
		if err := db.Merge(t.Context(), false,
			records.Record{Kind: "channel", Key: key, Value: lost, Version: 1795637700000, By: "a", Seen: map[string]int64{"a": 1795637700000}},
			records.Record{Kind: "channel", Key: key, Value: json.RawMessage("{}"), Version: 1795637800000, By: "b", Seen: map[string]int64{"b": 1795637800000}},
		); err != nil {
			t.Fatal(err)
		}
	}
	g := &guard{access: func() Access { return Access{Token: testToken} }}
	s := httptest.NewServer(apiHandler(StoreRoutes(db, nil), g, slog.New(slog.DiscardHandler)))
	defer s.Close()
	f := func(method, path string, answer any) {
		t.Helper()
		var text json.RawMessage
		if code := request(t, method, s.URL+api.ConflictsPath+path, testToken, "", &text); code != 200 || strings.Contains(string(text), "secret") || json.Unmarshal(text, answer) != nil {
			t.Fatalf("%s %s: %d %s", method, path, code, text)
		}
	}
	var all api.Conflicts
	f("GET", "", &all)
	if len(all.Conflicts) != 2 {
		t.Fatalf("%+v", all)
	}
	for _, c := range all.Conflicts {
		var settled api.Conflict
		f("POST", "/"+c.ID+"/restore", &settled)
		if !reflect.DeepEqual(settled, c) || c.Removal != (c.Name == "removed") || c.Made.Unix() != 1795637700 {
			t.Errorf("%+v was listed, and %+v is restored", c, settled)
		}
		want := []api.Difference{{Field: "input", Other: "http://host/?***"}, {Field: "title", Other: "News"}}
		if !c.Removal && !reflect.DeepEqual(c.Differences, want) {
			t.Errorf("the differences are %+v", c.Differences)
		}
	}
}
