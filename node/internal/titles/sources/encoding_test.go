package sources

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"weir/internal/base/problem"
	"weir/internal/protocol/api"
	"weir/internal/transport/web"
)

// Lithuanian titles in Windows-1257, which the detector does not know.
const (
	zinios     = "\xdeinios"
	vaikuTV    = "Vaik\xf8-TV"
	lithuanian = "windows-1257"
)

func (r *rig) source() api.Source {
	s, err := r.Get(r.t.Context(), "partner")
	r.ok(err)
	return s
}

func (r *rig) codes() (all []problem.Code) {
	for _, w := range r.Warnings() {
		all = append(all, w.Code)
	}
	return all
}

// The operator learns of a guess until they have confirmed or corrected it, and titles in UTF-8 are right all along.
func TestAGuessIsReportedUntilTheListHasAnEncoding(t *testing.T) {
	r := newRig(t)
	r.addPartner(t, m3u("Télé h/1", "Vaik\xf8-TV h/2 tvg-id=v"))
	r.restart()
	out, err := r.Refresh(t.Context(), "partner", api.RefreshRequest{})
	r.ok(err)
	r.is([]any{r.source().Guess.Line, r.codes(), r.listing("tele").Title}, "[3 [source_encoding_guessed] Télé]")
	r.is(strings.Contains(strings.Join(out.Warnings, ""), "line 3 is not UTF-8, and weir assumes "+out.Source.Guess.Encoding), "true")

	_, err = r.Change(t.Context(), "partner", api.SourceSettings{Encoding: new("baltic")})
	r.is(strings.HasPrefix(err.Error(), "encoding"), "true")
	_, err = r.Change(t.Context(), "partner", api.SourceSettings{Encoding: new("CP1257")})
	r.ok(err)
	r.restart()
	out, err = r.Refresh(t.Context(), "partner", api.RefreshRequest{})
	r.ok(err)
	r.is([]any{out.Entries, out.Warnings, out.Source.Encoding, r.codes()},
		"[[{Télé tele unchanged  } {Vaikų-TV "+out.Entries[1].Channel+" updated  }] [] windows-1257 []]")
}

// A script repeats its import without the source's name, after the operator has given that an encoding.
func TestARecognisedListIsReadInItsSourcesEncoding(t *testing.T) {
	r := newRig(t)
	list := []string{zinios + " h/1", vaikuTV + " h/2"}
	r.is(r.send(api.ImportRequest{From: "list.m3u", Encoding: new(lithuanian)}, list...), "added zinios, added vaiku-tv")
	r.is([]any{r.file(list...), r.codes()}, "[unchanged zinios, unchanged vaiku-tv []]")
}

// Release 1.2 guessed otherwise, and stored neither an encoding nor a guess.
func TestAnotherGuessChangesNoTitleUnasked(t *testing.T) {
	for name, c := range map[string]struct{ before, after string }{
		"titles":  {m3u("Žinios h/1 tvg-id=a", "One h/2"), m3u(zinios+" h/1 tvg-id=a", "One h/2")},
		"groups":  {m3u("Zinios h/1 group-title=Vaikų-TV", "One h/2"), m3u("Zinios h/1 group-title="+vaikuTV, "One h/2")},
		"garbled": {m3u("Å½inios h/1 tvg-id=a", "Café h/2"), m3u("Žinios h/1 tvg-id=a", "Caf\xe9 h/2")},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			r.addPartner(t, c.before).list.Store(c.after)
			members := r.store.current.Load().members["partner"]
			_, err := r.Refresh(t.Context(), "partner", api.RefreshRequest{})
			r.is([]any{web.ReasonOf(err), r.codes(), same(members, r.store.current.Load().members["partner"])}, "[list_ambiguous [source_ambiguous] true]")
			r.is(strings.Contains(err.Error(), "would get other letters (line"), "true")

			choice, want := api.RefreshRequest{Encoding: new(lithuanian)}, "[true []]"
			if name == "garbled" {
				choice, want = api.RefreshRequest{ByURL: true}, "[false [source_encoding_guessed]]"
			}
			_, err = r.Refresh(t.Context(), "partner", choice)
			r.ok(err)
			r.is([]any{same(members, r.store.current.Load().members["partner"]), r.codes()}, want)
			r.is(strings.Count(r.refresh(), "unchanged"), "2")
		})
	}
}

// A list with damaged bytes is taken with the partner's other changes. Viewers keep the whole titles, or get them later.
func TestDamagedBytesHoldUpNoList(t *testing.T) {
	r := newRig(t)
	whole := m3u("Россия h/1", "Télé h/2", "Ёж h/3", "Спорт h/4 tvg-id=b")
	damaged := m3u("Ро\xffсия h/1", "T\xc3lé h/2", "\xd0ж h/3", "Матч h/4 tvg-id=b")
	partner := r.addPartner(t, damaged)
	f := func(list, want string) {
		t.Helper()
		partner.list.Store(list)
		out, err := r.Refresh(t.Context(), "partner", api.RefreshRequest{})
		r.ok(err)
		var titles []string
		for _, e := range out.Entries {
			titles = append(titles, r.listing(e.Channel).Title)
		}
		r.is([]any{titles, out.Source.Guess}, want)
	}
	f(whole, "[[Россия Télé Ёж Спорт] { 0}]")
	f(damaged, "[[Россия Télé Ёж Матч] {utf-8 1}]")
	f(m3u("Россия h/1", "Télé h/2", "Ёж h/3", "Пя\xffница h/4 tvg-id=b"), "[[Россия Télé Ёж Пя\ufffdница] {utf-8 7}]")
}

// An Xtream server sends all its streams on one line, and its database may have names in two encodings.
func TestAnXtreamLoginIsGivenAnEncoding(t *testing.T) {
	responses := map[string]string{
		"":                    `{"user_info": {"auth": 1}}`,
		"get_live_categories": `[{"category_id": 5, "category_name": "` + vaikuTV + `"}]`,
		"get_live_streams":    `[{"name": "Télé", "stream_id": 7}, {"name": "` + zinios + `", "stream_id": 8, "category_id": 5}]`,
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) { fmt.Fprint(w, responses[req.FormValue("action")]) }))
	defer server.Close()
	r := newRig(t)
	login := api.ImportRequest{Source: "partner", URL: server.URL, Username: "me", Password: "hunter2", DryRun: true}
	out, err := r.Import(t.Context(), &login)
	r.ok(err)
	r.is([]any{out.Entries[1].Title, out.Source.Guess.Line}, "[Télé 1]")
	login.Encoding, login.DryRun = new(lithuanian), false
	r.is(results(r.Import(t.Context(), &login)), "added zinios, added tele")
	r.is([]any{r.refresh(), r.listing("zinios").Tags, r.codes()}, "[unchanged zinios, unchanged tele [Vaikų-TV] []]")
}
