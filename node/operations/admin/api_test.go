package admin

import (
	"bytes"
	"context"
	"encoding/json"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"weir/encoder"
	"weir/internal/protocol/api"
	"weir/internal/transport/web"
	"weir/origin"
)

const testToken = "0123456789abcdef"

// request makes one request and reads its JSON into answer.
func request(t *testing.T, method, url, token, body string, answer any) (status int) {
	t.Helper()
	req, err := http.NewRequest(method, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if answer != nil {
		d := json.NewDecoder(resp.Body)
		d.DisallowUnknownFields()
		if err := d.Decode(answer); err != nil {
			t.Errorf("%s %s: %v", method, url, err)
		}
	}
	return resp.StatusCode
}

// noEncoder runs no channel.
type noEncoder struct{}

func (noEncoder) Status(string) (s encoder.Status, ok bool) { return s, false }
func (noEncoder) All() []encoder.Status                     { return nil }
func (noEncoder) Define(string, []byte) error               { return nil }
func (noEncoder) Forget(string) error                       { return nil }
func (noEncoder) Refresh(string) error                      { return nil }
func (noEncoder) Forgets() string                           { return "" }
func (noEncoder) SetOnAir(string, bool) error               { return nil }

func (noEncoder) Outline(map[string]bool) ([]encoder.Status, map[encoder.State][]string) {
	return nil, nil
}

func (noEncoder) Extend(string, time.Duration) error  { return nil }
func (noEncoder) Times(string) (start, end time.Time) { return start, end }
func (noEncoder) Preview(context.Context, string, url.Values) (api.Preview, error) {
	return api.Preview{}, nil
}
func (noEncoder) Definition(string) (d api.Definition, _ error) { return d, nil }

// Who may do what: admin.trust_local lets this machine read, and never change.
func TestAPIRequiresAdminToken(t *testing.T) {
	calls := []string{"GET " + api.ChannelsPath, "GET " + api.ChannelsPath + "/x", "DELETE " + api.ChannelsPath + "/x", "POST " + api.ChannelsPath + "/x/end",
		"POST " + api.ChannelsPath + "/x/resume", "POST " + api.ChannelsPath + "/x/switch", "GET " + api.ChannelsPath + "/x/dateranges", "POST " + api.ChannelsPath + "/x/dateranges",
		"PUT " + api.ChannelsPath + "/x/encoder", "DELETE " + api.ChannelsPath + "/x/encoder", "POST " + api.ChannelsPath + "/x/start", "POST " + api.ChannelsPath + "/x/stop",
		"GET " + api.AssetsPath, "POST " + api.AssetsPath, "DELETE " + api.AssetsPath + "/x", "PUT " + api.AssetsPath + "/x",
		"GET " + api.JobsPath, "POST " + api.JobsPath, "GET " + api.JobsPath + "/x", "DELETE " + api.JobsPath + "/x",
		"PUT " + api.JobsPath + "/x/source", "POST " + api.JobsPath + "/x/retry"}
	o, err := origin.New(origin.Options{})
	if err != nil {
		t.Fatal(err)
	}
	serve := func(cfg Access, method, path, from, token string) *httptest.ResponseRecorder {
		g := &guard{access: func() Access { return cfg }}
		routes := append(ChannelRoutes(o, noEncoder{}), AssetRoutes(o, noFilms{}, noFilms{})...)
		h := g.checkHost(apiHandler(routes, g, slog.New(slog.DiscardHandler)))
		r := httptest.NewRequest(method, path, strings.NewReader(`{"id":"a","start":"2026-11-25T20:00:00Z"}`))
		if strings.HasSuffix(path, "/vod") {
			r = httptest.NewRequest(method, path, strings.NewReader(`{"asset":"a","channel":"x"}`))
		}
		r.Host, r.RemoteAddr = "localhost", from
		if token != "" {
			r.Header.Set("Authorization", "Bearer "+token)
		}
		w := httptest.NewRecorder()
		h.ServeHTTP(w, r)
		return w
	}
	locked := Access{Token: testToken}
	for _, call := range calls {
		method, path, _ := strings.Cut(call, " ")
		f := func(denied int, cfg Access, from, token string) {
			t.Helper()
			w := serve(cfg, method, path, from, token)
			isDenied := w.Code == 401 || w.Code == 403
			if isDenied != (denied != 0) || isDenied && w.Code != denied {
				t.Errorf("%s from %s with token %q: %d %s", call, from, token, w.Code, w.Body)
			}
			var e api.Error
			if w.Code/100 != 2 && (json.Unmarshal(w.Body.Bytes(), &e) != nil || e.Text == "" || e.Reason == "") {
				t.Errorf("%s: %d %s", call, w.Code, w.Body)
			}
		}
		change := func(code int) int {
			if method == "GET" {
				return 0
			}
			return code
		}
		f(change(403), Access{TrustLocal: true}, "127.0.0.1:1", "")
		f(max(change(403), 401), Access{}, "127.0.0.1:1", "")
		f(change(401), Access{Token: testToken, TrustLocal: true}, "127.0.0.1:1", "")
		f(401, locked, "127.0.0.1:1", "")
		f(401, locked, "127.0.0.1:1", "wrong")
		f(401, locked, "192.0.2.1:1", "")
		f(0, locked, "127.0.0.1:1", testToken)
		f(0, locked, "192.0.2.1:1", testToken)
	}
	for _, c := range []struct {
		status       int
		method, path string
	}{
		{405, "PUT", api.ChannelsPath}, {405, "GET", api.ChannelsPath + "/x/end"}, {405, "POST", api.ChannelsPath + "/x"},
		{404, "GET", "/api/v1/nothing"}, {404, "GET", "/api/"}, {404, "GET", api.ChannelsPath + "/x"}, {404, "DELETE", api.ChannelsPath + "/x"},
		{409, "POST", api.AssetsPath}, {409, "DELETE", api.AssetsPath + "/x"}, {400, "DELETE", api.AssetsPath + "/X"}, {200, "HEAD", api.ChannelsPath},
	} {
		w := serve(locked, c.method, c.path, "127.0.0.1:1", testToken)
		if w.Code != c.status || c.status == 405 && w.Header().Get("Allow") == "" {
			t.Errorf("%s %s: %d %s", c.method, c.path, w.Code, w.Body)
		}
	}
}

// programmes are assets in memory.
type programmes struct{ made []origin.AssetInfo }

func (p *programmes) MakeAsset(_ context.Context, r origin.AssetRequest) (origin.AssetInfo, error) {
	for _, i := range p.made {
		if i.Asset == r.Asset {
			e := web.Errorf(http.StatusConflict, "asset %s exists", r.Asset)
			e.Reason = "asset_exists"
			return origin.AssetInfo{}, e
		}
	}
	i := origin.AssetInfo{Asset: r.Asset, ID: "1", Channel: r.Channel, Start: r.Start, End: r.End, Duration: r.End.Sub(r.Start), Bytes: 7, Renditions: []string{"hi"}}
	p.made = append(p.made, i)
	return i, nil
}

func (p *programmes) Assets() []origin.AssetInfo { return p.made }

func (p *programmes) RemoveAssetByID(name, id string) error {
	for i := range p.made {
		if p.made[i].Asset == name && (id == "" || id == p.made[i].ID) {
			p.made = append(p.made[:i], p.made[i+1:]...)
			return nil
		}
	}
	return web.Errorf(http.StatusNotFound, "asset %s: no such asset", name)
}

// An operator makes a finished programme of a channel, sees it and removes it.
func TestAssetAPI(t *testing.T) {
	p := &programmes{}
	g := &guard{access: func() Access { return Access{Token: testToken} }}
	s := httptest.NewServer(apiHandler(AssetRoutes(p, noFilms{}, noFilms{}), g, slog.New(slog.DiscardHandler)))
	defer s.Close()
	url := s.URL + api.AssetsPath
	var all api.Assets
	if code := request(t, "GET", url, testToken, "", &all); code != 200 || all.Assets == nil {
		t.Error(code, all)
	}
	const body = `{"asset":"match","channel":"news","start":"2026-11-25T20:00:00+01:00","end":"2026-11-25T21:45:00+01:00"}`
	var one api.Asset
	if code := request(t, "POST", url, testToken, body, &one); code != 201 || one.Path != "/vod/match/index.m3u8" || one.Duration.Duration() != 105*time.Minute {
		t.Errorf("%d %+v", code, one)
	}
	var e api.Error
	if code := request(t, "POST", url, testToken, body, &e); code != 409 || e.Reason != "asset_exists" {
		t.Errorf("%d %+v", code, e)
	}
	for _, bad := range []string{`{"asset":"a","name":"b"}`, `{"start":"20:00"}`, `{"asset":"a","start":"2026-11-25T20:00:00Z","end":"2026-11-25T20:00:00Z"}`} {
		if code := request(t, "POST", url, testToken, bad, &e); code != 400 || e.Reason != "bad_request" {
			t.Errorf("%s: %d %+v", bad, code, e)
		}
	}
	if code := request(t, "GET", url, testToken, "", &all); code != 200 || len(all.Assets) != 1 || all.Assets[0].Bytes != 7 {
		t.Error(code, all)
	}
	if code := request(t, "GET", url+"/match", testToken, "", &one); code != 200 || one.Version != "1" {
		t.Error(code, one)
	}
	if code := request(t, "DELETE", url+"/match?version=2", testToken, "", nil); code == 200 || len(p.made) != 1 {
		t.Error(code)
	}
	if code := request(t, "DELETE", url+"/match", testToken, "", nil); code != 200 || len(p.made) != 0 {
		t.Error(code)
	}
	if code := request(t, "DELETE", url+"/match", testToken, "", &e); code != 404 {
		t.Error(code)
	}
}

// Whatever is sent as a body, it is read as the one object that it is, or refused with 400 or
// 413 and a reason.
func FuzzReadBody(f *testing.F) {
	for _, s := range []string{`{"id":"a","start":"2026-11-25T20:00:00Z","duration":1.5,"x":{"X-A":"0x1"}}`, `{"id":"a","id":"b"}`, `{"ID":"a"}`,
		`[{}]`, `{"id":"a"}{}`, `{"x":{"X-A":{"a":[1]}}}`, "{\"id\":\"\\ud800\"}", `{"end_on_next":1}`, strings.Repeat("[", 200)} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		var d api.DateRange
		r := httptest.NewRequest("POST", "/", bytes.NewReader(body))
		r.Body = http.MaxBytesReader(httptest.NewRecorder(), r.Body, api.MaxBody)
		err := api.ReadBody(r, &d)
		if err != nil {
			if s := web.StatusOf(err); s != 400 && s != 413 || web.ReasonOf(err) == "" {
				t.Errorf("%v: %d", err, s)
			}
			return
		}
		p, err := playlistRange(&d)
		if err != nil || p.Check() != nil {
			return
		}
		// What can be told is told back as it was said.
		back := rangeOf(&p)
		again, err := playlistRange(&back)
		if err != nil || again.Merge(&p) != "" || p.Merge(&again) != "" {
			t.Errorf("%+v became %+v: %v", p, again, err)
		}
	})
}
