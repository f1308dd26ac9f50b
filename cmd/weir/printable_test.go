package main

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"weir/internal/protocol/api"
)

// A viewer's player, a partner's title or another node's error cannot control the operator's terminal, or forge a line.
// Scripts still get the data.
func TestNoCommandPrintsControlCharacters(t *testing.T) {
	const evil, persian = "a\u009b2J\u202eb\x1b[H\x7f\r\u2028c", "می\u200cخواهم"
	const csv = "name,note\r\nann," + evil + "\r\n"
	replies := map[string]any{
		api.SessionsPath:             api.Sessions{All: 1, Sessions: []api.Session{{Subject: persian, Player: evil + "\nforged\tcell"}}, Silent: []string{evil}},
		api.BlocksPath:               api.BlockResult{Block: api.Block{Kind: "address", Value: evil}, Warning: evil},
		"/api/v1/subscribers-export": map[string]string{"csv": csv},
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		reply, found := replies[r.URL.Path]
		if !found {
			w.WriteHeader(http.StatusConflict)
			reply = api.Error{Text: evil, Reason: "other"}
		}
		if err := json.NewEncoder(w).Encode(reply); err != nil {
			t.Error(err)
		}
	}))
	defer server.Close()
	printed := func(command string) (out, errs string) {
		_, out, errs = weir(t, "", append(strings.Fields(command), "--admin", server.URL)...)
		return out, errs
	}
	for _, command := range []string{"sessions list", "sessions list --json", "blocks add 192.0.2.7", "channel list"} {
		out, errs := printed(command)
		if all := out + errs; strings.ContainsAny(all, "\u009b\u202e\x1b\x7f\r\u2028") || strings.Contains(all, "\nforged") || !strings.Contains(all, `a\u009b2J\u202eb`) {
			t.Errorf("weir %s prints %q", command, all)
		}
	}
	if out, _ := printed("sessions list"); !strings.Contains(out, " "+persian+" ") {
		t.Errorf("a name that needs a joiner is not printed as it is: %q", out)
	}
	var all api.Sessions
	if out, _ := printed("sessions list --json"); json.Unmarshal([]byte(out), &all) != nil || all.Silent[0] != evil {
		t.Errorf("the JSON has other data: %q", out)
	}
	if out, errs := printed("subscribers export"); out != csv {
		t.Errorf("the CSV is %q, %s", out, errs)
	}
}
