package guide

import (
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weir/internal/base/problem"
)

// A rig is Sources with its disk and its log.
type rig struct {
	*testing.T
	*Sources
	dir   string
	wants Wants
	reads map[bool]int
	log   strings.Builder
}

func newRig(t *testing.T) *rig {
	r := &rig{T: t, dir: t.TempDir(), wants: wantsNews(), reads: map[bool]int{}}
	r.restart()
	return r
}

func (r *rig) restart() {
	r.Sources = NewSources(Disk{Dir: filepath.Join(r.dir, "store")}, slog.New(slog.NewTextHandler(&r.log, nil)), func(ok bool) { r.reads[ok]++ })
}

func (r *rig) write(name, text string) string {
	r.Helper()
	name = filepath.Join(r.dir, name)
	if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
		r.Fatal(err)
	}
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		r.Fatal(err)
	}
	return name
}

func (r *rig) channel(id string) *Channel { return r.Guide().Find(Query{ID: id, Chosen: true}).Channel }

// has refreshes the sources, and compares the titles of the news and what is wrong.
func (r *rig) has(titles, problem string) {
	r.Helper()
	r.Refresh(r.Context(), r.wants)
	r.Wait()
	r.Refresh(r.Context(), r.wants)
	var got []string
	for _, p := range allOf(r, r.channel("news.example")) {
		got = append(got, p.Title)
	}
	problems := ""
	for _, s := range r.Statuses() {
		problems += s.Problem
	}
	if strings.Join(got, " ") != titles || !strings.Contains(problems, problem) || problem == "" && problems != "" {
		r.Fatalf("got %q with %q, want %q with %q", got, problems, titles, problem)
	}
}

var today = time.Now().UTC()

func on(day int, title string) string {
	return item(today.AddDate(0, 0, day).Format("20060102150405"), "", title)
}

func sport(programme string) string { return strings.Replace(programme, "News.", "sport.", 1) }

// The guide follows its file, outlasts a broken one and a restart, and keeps yesterday for catch-up.
func TestAFileKeepsItsLastGoodGuide(t *testing.T) {
	r := newRig(t)
	r.wants.Sources = []string{filepath.Join(r.dir, "guide.xml")}
	step := func(text, titles, problem string) {
		t.Helper()
		r.write("guide.xml", text)
		r.has(titles, problem)
	}
	r.has("", "no such file")
	step(file("UTF-8", on(-5, "old"), on(-1, "yesterday"), on(1, "planned")), "old yesterday planned", "")
	step("<tv>\n<programme", "old yesterday planned", "guide.xml cannot be used, so the last good EPG stays: line 2")
	r.restart()
	r.has("old yesterday planned", "line 2")
	step(file("UTF-8", on(2, "later"), item("soon", "", "bad"), sport(on(1, "match"))), "yesterday later", "left out (1), the first on line 4")
	r.wants.Channels["absent"] = 0
	r.has("yesterday later", "left out")
	if r.reads[true] != 2 || r.reads[false] != 3 {
		t.Errorf("read %v times", r.reads)
	}
	r.wants.Channels["sport.example"] = 0
	r.has("yesterday later", "left out")
	if r.channel("sport.example") == nil {
		t.Error("a channel that began has no programmes")
	}
	step(file("UTF-8", sport(on(1, "a day without the news"))), "yesterday", "")
	step(file("UTF-8", on(2, "later")), "yesterday later", "")
	r.disk.KeepFree = 1 << 60
	step(file("UTF-8", on(3, "unsaved")), "yesterday unsaved", "")
	r.restart()
	step("broken", "yesterday later", "not XMLTV")
}

// An origin starts with the titles and logos of its channels, and reads the programmes later. It reads the copy of an
// older release too.
func TestAStartDoesNotReadTheSavedProgrammes(t *testing.T) {
	r := newRig(t)
	r.write("store/guide.json", fmt.Sprintf(`{"channels":{"gone":null,"news.example":{"title":"Old","programmes":[{"title":"A & B","description":"D","start":%q,"end":%q}]}}}`,
		today.Add(-2*time.Hour).Format(time.RFC3339), today.Add(-time.Hour).Format(time.RFC3339)))
	r.restart()
	r.wants.Sources = []string{r.write("guide.xml", "")}
	r.has("A & B", "not XMLTV")
	r.write("guide.xml", file("UTF-8", `<channel id="news.example"><display-name>News</display-name></channel>`, on(1, "C"), on(1, "D")))
	r.has("A & B C D", "")
	r.restart()
	if c := r.channel("news.example"); c.Title != "News" || len(allOf(t, c)) != 0 {
		t.Errorf("%+v", c)
	}
	r.Restore(t.Context())
	if all := allOf(t, r.channel("news.example")); len(all) != 3 || all[0].Description != "D" {
		t.Errorf("%+v", all)
	}
}

// A later source fills the gaps of an earlier one, and each has its own last good EPG.
func TestSeveralSources(t *testing.T) {
	r := newRig(t)
	a, b := r.write("a.xml", file("UTF-8", on(1, "a1"), on(3, "a3"))), r.write("b.xml", file("UTF-8", on(1, "b1"), on(1, "shares"), on(2, "b2")))
	r.wants.Sources = []string{a, b}
	r.has("a1 b2 a3", "")
	r.write("a.xml", "<html>")
	r.write("b.xml", file("UTF-8", on(1, "b1"), on(1, "shares"), on(2, "new2")))
	r.has("a1 new2 a3", "a.xml cannot be used")
	r.write("b.xml", "")
	r.wants.Sources = []string{b, a}
	r.restart()
	r.has("b1 shares new2 a3", "b.xml cannot be used")
	r.wants.Sources = []string{a}
	r.restart()
	r.has("a1 a3", "a.xml cannot be used")
	if _, err := os.Stat(r.copyName(1)); err == nil {
		t.Error("the copy of a source that is gone stays")
	}
}

// A partner's new password keeps the past for catch-up, but the next partner does not inherit it, also after a restart.
func TestOnlyASourceOfTheSameOwnerTakesOverAnEPG(t *testing.T) {
	r := newRig(t)
	f := func(name, list, text, titles string) {
		t.Helper()
		source := r.write(name, file("UTF-8", text))
		r.wants.Sources, r.wants.Roles = []string{source}, map[string]Role{source: {Lists: []string{list}, Foreign: true}}
		r.has(titles, "")
		r.restart()
	}
	f("a.xml", "a", on(-1, "past"), "past")
	f("renamed.xml", "a", on(1, "a1"), "past a1")
	f("b.xml", "b", on(1, "b1"), "b1")
}

// An upgrade changes the URLs of partners' EPGs, which get their lists' options. Each keeps its own past all the same.
func TestACopyWithoutOwnersStaysInItsPlace(t *testing.T) {
	r := newRig(t)
	unread := filepath.Join(r.dir, "absent.xml")
	r.wants.Sources = []string{unread, r.write("a.xml", file("UTF-8", on(-1, "past")))}
	r.has("past", "no such file")
	saved, err := os.ReadFile(r.copyName(1))
	if err != nil {
		t.Fatal(err)
	}
	r.write("store/guide-2.json", strings.Replace(string(saved), `"owners":[""],`, "", 1))
	r.restart()
	renamed := r.write("renamed.xml", file("UTF-8", on(1, "a1")))
	r.wants.Sources, r.wants.Roles = []string{unread, renamed}, map[string]Role{renamed: {Lists: []string{"a"}, Foreign: true}}
	r.has("past a1", "no such file")
	if n := r.Statuses()[0].Programmes; n != 0 {
		t.Errorf("the operator's source has %d of the partner's programmes", n)
	}
}

// A URL is requested conditionally. An error page is reported once, removes nothing, and reveals no password.
func TestAURLKeepsItsLastGoodGuide(t *testing.T) {
	var mu sync.Mutex
	var text, responses string
	status := http.StatusOK
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		code, tag := status, `"`+digest([]byte(text))+`"`
		if code == http.StatusOK && req.Header.Get("If-None-Match") == tag {
			code = http.StatusNotModified
		}
		responses += fmt.Sprint(code, " ")
		w.Header().Set("ETag", tag)
		w.WriteHeader(code)
		io.WriteString(w, text)
	}))
	defer server.Close()
	r := newRig(t)
	r.wants.Sources = []string{server.URL + "/hunter2/xmltv.php?username=a&password=hunter2"}
	step := func(code int, next, titles, problem string) {
		t.Helper()
		mu.Lock()
		status, text = code, next
		mu.Unlock()
		for _, s := range r.all { // its time has come
			s.checked, s.retry = time.Time{}, time.Time{}
		}
		r.has(titles, problem)
	}
	first := zipped(file("UTF-8", on(1, "first"), sport(on(1, "match"))))
	step(200, first, "first", "")
	r.has("first", "")
	step(200, first, "first", "")
	r.wants.Channels["sport.example"] = 0
	r.has("first", "")
	if s := r.Statuses()[0]; s.Channels != 2 || s.Programmes != 2 || s.Source != server.URL+"/***/xmltv.php?***" {
		t.Errorf("%+v", s)
	}
	for range 2 {
		step(200, "<!DOCTYPE html><html><body>Log in", "first", "stays: line 1: this is not XMLTV: it begins with <html>")
		r.has("first", "not XMLTV") // it pauses
	}
	r.restart()
	step(403, "", "first", "the server responds with 403")
	step(200, first, "first", "")
	step(200, file("UTF-8", on(1, "second")), "second", "")
	server.Close()
	step(200, "", "second", "connection refused")
	if want := "200 304 200 200 403 304 200 "; responses != want || r.reads[true] != 3 || r.reads[false] != 3 {
		t.Errorf("responses %s, want %s; read %v times", responses, want, r.reads)
	}
	saved, _ := os.ReadFile(r.copyName(0))
	if log := r.log.String(); strings.Contains(log+string(saved), "hunter2") || strings.Count(log, "<html>") != 1 {
		t.Errorf("%s\n%s", log, saved)
	}
}

// A server that does not respond holds up no other source, and one that sends without end is cut off.
func TestDownloadsAreBounded(t *testing.T) {
	start := make(chan struct{})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		<-start
		for chunk, err := make([]byte, 64<<10), error(nil); err == nil; {
			_, err = w.Write(chunk)
		}
	}))
	defer server.Close()
	r := newRig(t)
	r.wants.Sources, r.wants.Limit = []string{server.URL, r.write("a.xml", file("UTF-8", on(1, "a")))}, 2<<20
	r.Refresh(t.Context(), r.wants)
	if r.Statuses()[1].Programmes != 1 {
		t.Errorf("%+v", r.Statuses())
	}
	close(start)
	r.has("a", "more than the 2 MiB of catalog.guide_limit")
}

func TestURLsAreShownWithoutSecrets(t *testing.T) {
	for source, want := range map[string]string{
		"https://epg.example/guide.xml.gz":                      "https://epg.example/guide.xml.gz",
		"https://me:secret@epg.example:8443/epg/secret":         "https://epg.example:8443/epg/***",
		"http://epg.example/0123456789abcdef.xml|Cookie=secret": "http://epg.example/***.xml",
		"ftp://me:secret@epg.example/guide.xml":                 "***",
		"/etc/weir/guide.xml":                                   "/etc/weir/guide.xml",
	} {
		if got, err := Shown(source), Check(source); got != want || (err != nil) != (want == "***") {
			t.Errorf("%s is shown as %s, with %v", source, got, err)
		}
	}
}

// A partner must not make the origin request a URL in its own network.
func TestAListsEPGIsOnNoOtherPrivateHost(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, "<tv>"+on(1, "Listed")+"</tv>")
	}))
	defer server.Close()
	f := func(listHost, titles, problem string) {
		t.Helper()
		r := newRig(t)
		r.wants.Sources, r.wants.Hosts = []string{server.URL}, map[string]string{server.URL: listHost}
		r.has(titles, problem)
	}
	f("127.0.0.1", "Listed", "")
	f("", "", "no private address")
}

// Many EPGs always have some faulty programmes. The alert about those must not hide that the source has failed since.
func TestAFailedSourceIsAnotherProblemThanSkippedProgrammes(t *testing.T) {
	s := source{good: &reading{skipped: 1}}
	f := func(failure string, want problem.Code) {
		t.Helper()
		s.failure = failure
		s.said = s.problem()
		if got := s.problemCode(); got != want {
			t.Errorf("%q has the code %q, want %q", s.said, got, want)
		}
	}
	f("", problem.EPGProgrammesSkipped)
	f("timeout", problem.EPGSourceFailing)
	s.good.skipped = 0
	f("", "")
}

// An EPG that would get the origin killed, and again after each start, is refused, and the last good one stays.
func TestASourceThatDoesNotFitIntoTheMemoryIsRefused(t *testing.T) {
	r := newRig(t)
	free := int64(atOrigin + atEdge + inRenewal)
	r.wants.WithEdge = true
	r.wants.CheckMemory = func(need int64, what, _ string) error {
		if need > free {
			return fmt.Errorf("%s more", what)
		}
		return nil
	}
	r.wants.Sources = []string{r.write("a.xml", file("UTF-8", on(1, "a")))}
	r.has("a", "")
	free = 0 // the edge renews its guide just now, which it would also do for the last good EPG
	r.write("a.xml", file("UTF-8", on(1, "next")))
	r.has("next", "")
	free = atOrigin + atEdge + inRenewal - 1
	r.write("a.xml", file("UTF-8", on(1, "one"), on(2, "two")))
	r.has("next", "its 2 programmes need more")
	r.write("a.xml", file("UTF-8", strings.Repeat(on(1, "same"), checkEvery)))
	r.has("next", "reading on needs more")
}

// Release 1.2 guessed otherwise, and stored no guess. The operator decides before a title gets other letters.
func TestAnotherGuessChangesNoProgrammeUnasked(t *testing.T) {
	var text atomic.Value
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, text.Load()) }))
	defer server.Close()
	for _, isURL := range []bool{false, true} {
		r := newRig(t)
		publish := func(titles ...string) {
			text.Store(file("UTF-8", on(1, titles[0]), on(2, titles[1])))
			r.wants.Sources = []string{r.write("guide.xml", text.Load().(string))}
			if isURL {
				r.wants.Sources = []string{server.URL}
			}
			r.restart()
		}
		publish("Télé", "Žinios")
		r.has("Télé Žinios", "")
		publish("Télé", "\xdeinios") // Windows-1257, which the detector does not know
		r.has("Télé Žinios", `so "Žinios", as read in windows-1257, would become`)
		r.wants.Roles = map[string]Role{r.wants.Sources[0]: {Encoding: "windows-1257"}}
		r.has("Télé Žinios", "")

		r.wants.Roles = nil
		publish("Télé", "Росси\xd1")
		r.has("Télé Росси\ufffd", "")
		r.restart()
		r.has("Télé Росси\ufffd", "")
		if got := r.Statuses()[0].Guess; got.Encoding != "utf-8" || got.Line == 0 {
			t.Errorf("after a restart the guess is %+v", got)
		}
	}
}

// Release 1.2 garbled an EPG in UTF-8 that declares another encoding. The operator learns why its titles change.
func TestUTF8AgainstADeclarationIsReported(t *testing.T) {
	r := newRig(t)
	r.wants.Sources = []string{r.write("guide.xml", file("ISO-8859-1", on(1, "T\xe9l\xe9")))}
	r.has("Télé", "")
	r.write("guide.xml", file("ISO-8859-1", on(1, "Télé")))
	r.has("Télé", "confirm that with windows-1252 in catalog.guide_encodings")
	if code := r.Statuses()[0].ProblemCode; code != "epg_encoding_guessed" {
		t.Error(code)
	}
	r.wants.Roles = map[string]Role{r.wants.Sources[0]: {Encoding: "windows-1252"}}
	r.has("Télé", "")
}
