package admin

import (
	"context"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"weir/internal/protocol/api"
	"weir/internal/transport/web"
	"weir/origin/catalog"
)

// noFilms is a library without films, and a queue that only counts the bytes of uploads.
type noFilms struct{}

func (noFilms) Films() ([]api.Film, bool)                                { return nil, true }
func (noFilms) RemoveFilm(context.Context, string, string) (bool, error) { return false, nil }
func (noFilms) Film(string) (api.Film, bool)                             { return api.Film{}, false }
func (noFilms) Listed(bool) ([]catalog.Item, bool)                       { return nil, true }
func (noFilms) List() []api.Job                                          { return nil }
func (noFilms) Get(string) (api.Job, error)                              { return api.Job{}, nil }
func (noFilms) Retry(context.Context, string, bool) (api.Job, error)     { return api.Job{}, nil }
func (noFilms) Cancel(context.Context, string) (api.Job, error)          { return api.Job{}, nil }

func (noFilms) Submit(context.Context, api.JobRequest) (api.Job, bool, error) {
	return api.Job{}, true, nil
}

func (noFilms) Upload(_ context.Context, film, _ string, offset int64, body io.Reader) (api.Job, error) {
	n, err := io.Copy(io.Discard, body)
	return api.Job{Film: film, Received: offset + n}, err
}

func (f noFilms) Add(ctx context.Context, r api.JobRequest, source io.Reader) (api.Job, error) {
	return f.Upload(ctx, r.Film, "", 0, source)
}

// A film is larger and slower than the listener lets any other request be.
func TestOnlyUploadsOutlastTheListenersBounds(t *testing.T) {
	const readTimeout = 50 * time.Millisecond
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	g := &guard{access: func() Access { return Access{Token: testToken} }}
	h := cutOffStalled(maxStall, apiHandler(AssetRoutes(&programmes{}, noFilms{}, noFilms{}), g, slog.New(slog.DiscardHandler)))
	s := &http.Server{ReadHeaderTimeout: time.Minute, ReadTimeout: time.Minute, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.ContentLength == 3*api.MaxBody { // the slow upload; a short ReadTimeout for all would fail others on a busy machine
			_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(readTimeout))
		}
		h.ServeHTTP(w, r)
	})}
	go s.Serve(ln) // until Close
	defer s.Close()
	base := "http://" + ln.Addr().String()

	client, err := api.New(api.Options{URL: base, Token: testToken})
	if err != nil {
		t.Fatal(err)
	}
	body, to := io.Pipe()
	go func() {
		for range 3 {
			time.Sleep(2 * readTimeout)
			_, _ = to.Write(make([]byte, api.MaxBody))
		}
		to.Close()
	}()
	if j, err := client.Upload(t.Context(), api.Job{Film: "film", Received: 7, Size: 7 + 3*api.MaxBody}, body); err != nil || j.Received != 7+3*api.MaxBody {
		t.Errorf("%+v %v", j, err)
	}

	f := func(want int, method, path, body string) {
		t.Helper()
		var e map[string]any
		if code := request(t, method, base+path, testToken, body, &e); code != want {
			t.Errorf("%s %s: %d %+v", method, path, code, e)
		}
	}
	large := strings.Repeat(" ", api.MaxBody+1)
	f(202, "PUT", api.AssetsPath+"/film?replace=true&ladder=720p", large)
	f(413, "POST", api.JobsPath, large)
	f(400, "POST", api.JobsPath, `{"film": "film", "path": "/srv/film.mkv"}`)
	f(400, "PUT", api.AssetsPath+"/film", "")
	f(400, "PUT", api.AssetsPath+"/film?replce=true", "x")
	f(400, "PUT", api.AssetsPath+"/film?replace=please", "x")
	f(400, "PUT", api.JobsPath+"/film/source?id=a", "x")
	f(400, "POST", api.JobsPath+"/film/retry?replace=please", "")
	f(400, "DELETE", api.AssetsPath+"/film?verison=1", "")
	f(400, "DELETE", api.AssetsPath+"/film?version=", "")
}

// Only off and none turn off what the config has turned on. Scripts and older pages send false, 0 and "" for the default.
func TestAnUploadCanTurnOptionsOff(t *testing.T) {
	config := api.JobDefaults{BurnSubtitles: "de", AcceptDamage: true, FieldRate: true, Loudness: -23}
	f := func(query string, want api.JobDefaults) {
		t.Helper()
		got, err := jobOfUpload(httptest.NewRequest("PUT", "/?"+query, nil))
		if err != nil || got.Or(config) != want {
			t.Errorf("%s: %+v, %v", query, got.Or(config), err)
		}
	}
	f("ladder=720p", config)
	f("burn_subtitles=&accept_damage=false&field_rate=0&loudness=0&off=", config)
	f("burn_subtitles=none&off=accept_damage,field_rate,loudness", api.JobDefaults{BurnSubtitles: "none"})
	f("off=accept_damage&loudness=-16", api.JobDefaults{BurnSubtitles: "de", FieldRate: true, Loudness: -16})
	for _, query := range []string{"field_rate=", "accept_damage=no", "loudness=loud"} {
		if _, err := jobOfUpload(httptest.NewRequest("PUT", "/?"+query, nil)); web.StatusOf(err) != 400 {
			t.Errorf("%s: %v", query, err)
		}
	}
}
