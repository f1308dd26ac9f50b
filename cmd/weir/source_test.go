package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"weir/node/config"
)

// An operator adds a partner's list, which later loses most of its channels.
func TestASourceIsRefreshedByItsCommands(t *testing.T) {
	a, channel := operate(t, func(c *config.Origin) { c.Encoder.FFmpeg = "/nonexistent" })
	var channels atomic.Int64
	partner := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		for i := range channels.Load() {
			fmt.Fprintf(w, "#EXTINF:-1 catchup=\"shift\" group-title=\"TV\",C%d\nhttp://%s/me/hunter2/%[1]d\n", i+1, r.Host)
		}
	}))
	defer partner.Close()
	token := adminTokenFile(t)
	f := func(command string, wantCode int, want string) {
		t.Helper()
		code, out, errs := weir(t, "", strings.Fields(command+" --admin http://"+a.Admin+" --admin-token "+token)...)
		if said := out + errs; code != wantCode || !regexp.MustCompile("(?s)"+want).MatchString(said) || strings.Contains(said, "hunter2") {
			t.Errorf("%s: exit code %d; no %q, or a secret, in\n%s", command, code, want, said)
		}
	}
	channels.Store(10)
	f("source add partner "+partner.URL+"/hunter2.m3u --every 12h --group TV", 0, "dropped the provider's catch-up: C1 and 9 more.*every 12h.*10 added")
	f("source add partner "+partner.URL, 1, "already")
	f("source set partner --every 1s", 1, "a minute or more")
	f("source set partner --connections 2 --no-epg", 0, "every 12h.*groups +TV\nconnections +2")
	f("source set partner --all-groups --every 2h", 0, "every 2h.*deleted\nconnections +2")
	channels.Store(1)
	f("source refresh partner", 1, "from 10 channels to 1.*--force")
	f("status", 1, "source partner: the list has shrunk")
	f("status --json", 1, `"problem_details".*"code": "source_shrunk",\s+"subject": "partner"`)
	f("source show partner --json", 0, `"problem_code": "source_shrunk"`)
	f("source refresh partner --force", 0, "1 unchanged, 0 skipped, 9 gone")
	channel("remove c1 --yes", "c1")
	f("source show partner", 0, "gone +c10 .*deleted +c1 ")
	f("source restore partner", 0, "1 added")
	f("source list", 0, `partner +url 127.0.0.1 +every 2h +1 +9 +- +-`)
	f("source remove partner", 0, "is removed")
	f("source show partner", 1, "there is no source")
}

// Two stations trade their URLs, or two URLs their titles: only the operator can tell.
func TestAnAmbiguousListIsPreviewedAndTaken(t *testing.T) {
	a, _ := operate(t, func(c *config.Origin) { c.Encoder.FFmpeg = "/nonexistent" })
	token := adminTokenFile(t)
	f := func(command, first, second string, wantCode int, want string) {
		t.Helper()
		list := fmt.Sprintf("#EXTINF:-1,%s\nhttp://127.0.0.1:1/1\n#EXTINF:-1,%s\nhttp://127.0.0.1:1/2\n", first, second)
		code, out, errs := weir(t, list, strings.Fields(command+" --admin http://"+a.Admin+" --admin-token "+token)...)
		if code != wantCode || !regexp.MustCompile("(?s)"+want).MatchString(out+errs) {
			t.Errorf("%s: exit code %d; no %q in\n%s", command, code, want, out+errs)
		}
	}
	f("source add partner -", "Kids", "Night", 0, "2 added")
	f("source refresh partner -", "Night", "Kids", 1, "2 of its entries in doubt.*--dry-run.*--force.*--by-url")
	f("status --json", "", "", 1, `"code": "source_ambiguous",\s+"subject": "partner"`)
	f("source refresh partner - --dry-run", "Night", "Kids", 0, `night +Night +in doubt: it has the URL of kids \(Kids\), the title of night`)
	f("source refresh partner - --force", "Night", "Kids", 0, "night +Night .*kids +Kids ")
	f("source refresh partner - --by-url", "Kids", "Night", 0, "night +Kids .*kids +Night ")
}

// A list in Windows-1257, which the detector does not know, is read as the operator says, also by a later import.
func TestAListIsGivenAnEncodingByTheCommands(t *testing.T) {
	a, _ := operate(t, func(c *config.Origin) { c.Encoder.FFmpeg = "/nonexistent" })
	token := adminTokenFile(t)
	f := func(command string, wantCode int, want string) {
		t.Helper()
		const list = "#EXTINF:-1,Télé\nhttp://127.0.0.1:1/1\n#EXTINF:-1 tvg-id=z,\xdeinios\nhttp://127.0.0.1:1/2\n"
		code, out, errs := weir(t, list, strings.Fields(command+" --admin http://"+a.Admin+" --admin-token "+token)...)
		if code != wantCode || !regexp.MustCompile("(?s)"+want).MatchString(out+errs) {
			t.Errorf("%s: exit code %d; no %q in\n%s", command, code, want, out+errs)
		}
	}
	f("source add partner -", 0, "Télé.*line 3 is not UTF-8, and weir assumes")
	f("source show partner", 0, "encoding +line 3 is not UTF-8")
	f("status --json", 1, `"code": "source_encoding_guessed",\s+"subject": "partner"`)
	f("source set partner --encoding baltic", 2, `--encoding: "baltic" is not a known encoding`)
	f("source set partner --encoding cp1257", 0, "encoding +windows-1257")
	f("channel import -", 0, "Žinios.*1 updated, 1 unchanged")
	f("source refresh partner -", 0, "2 unchanged")
	f("source refresh partner - --encoding=", 1, `"Žinios", as read in windows-1257, would get other letters`)
}
