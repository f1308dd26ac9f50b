package admin

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/internal/protocol/api"
	"weir/origin/jobs"
)

// Jobs is what the API needs of the queue that makes videos.
type Jobs interface {
	List() []api.Job
	Get(film string) (api.Job, error)
	Submit(ctx context.Context, r api.JobRequest) (j api.Job, created bool, err error)
	Upload(ctx context.Context, film, id string, offset int64, body io.Reader) (api.Job, error)
	Add(ctx context.Context, r api.JobRequest, source io.Reader) (api.Job, error)
	Retry(ctx context.Context, film string, replace bool) (api.Job, error)
	Cancel(ctx context.Context, film string) (api.Job, error)
}

// jobAPI lists, starts and cancels the jobs that make videos.
type jobAPI struct{ jobs Jobs }

func (a jobAPI) routes() []Route {
	return []Route{
		{"uploadVOD", a.add},
		{"suggestVODName", suggestName},
		{"listJobs", a.list},
		{"startJob", a.submit},
		{"getJob", a.get},
		{"cancelJob", a.cancel},
		{"uploadSource", a.upload},
		{"retryJob", a.retry},
	}
}

func (a jobAPI) list(r *http.Request) (int, any, error) {
	p, err := pagingOf(r)
	if err != nil {
		return 0, nil, err
	}
	all := a.jobs.List()
	switch r.URL.Query().Get("order") {
	case "", "oldest":
	case "active":
		never := time.Now().AddDate(100, 0, 0)
		slices.SortStableFunc(all, func(x, y api.Job) int { return cmp.Or(y.Ended, never).Compare(cmp.Or(x.Ended, never)) })
	default:
		return 0, nil, api.Invalid("order", "must be oldest or active")
	}
	page, total := pageOf(p, all, func(j api.Job) string { return j.Film + " " + strings.ToLower(j.File) })
	return http.StatusOK, api.Jobs{Jobs: append([]api.Job{}, page...), Total: total}, nil
}

func suggestName(r *http.Request) (int, any, error) {
	file := r.URL.Query().Get("file")
	if file == "" || len(file) > 1024 {
		return 0, nil, api.Invalid("file", "must have 1 to 1024 bytes")
	}
	return http.StatusOK, api.VODName{Film: jobs.NameOf(file, false)}, nil
}

func (a jobAPI) get(r *http.Request) (int, any, error) {
	j, err := a.jobs.Get(r.PathValue("film"))
	return http.StatusOK, j, err
}

func (a jobAPI) cancel(r *http.Request) (int, any, error) {
	j, err := a.jobs.Cancel(r.Context(), r.PathValue("film"))
	return http.StatusOK, j, err
}

func (a jobAPI) retry(r *http.Request) (int, any, error) {
	q, err := strictQuery(r, "replace")
	if err != nil {
		return 0, nil, err
	}
	replace, err := strconv.ParseBool(q.Get("replace"))
	if err != nil && q.Has("replace") {
		return 0, nil, api.BadRequest("replace: must be true or false")
	}
	j, err := a.jobs.Retry(r.Context(), r.PathValue("film"), replace)
	return http.StatusOK, j, err
}

func (a jobAPI) submit(r *http.Request) (int, any, error) {
	var asked api.JobRequest
	if err := api.ReadBody(r, &asked); err != nil {
		return 0, nil, err
	}
	j, created, err := a.jobs.Submit(r.Context(), asked)
	if created {
		return http.StatusCreated, j, err
	}
	return http.StatusOK, j, err
}

func (a jobAPI) upload(r *http.Request) (int, any, error) {
	q, err := strictQuery(r, "id", "offset")
	if err != nil {
		return 0, nil, err
	}
	offset, err := strconv.ParseInt(q.Get("offset"), 10, 64)
	if err != nil {
		return 0, nil, api.BadRequest("offset: must be the number of bytes that the job has received")
	}
	j, err := a.jobs.Upload(r.Context(), r.PathValue("film"), q.Get("id"), offset, uploadOf(r))
	return http.StatusOK, j, err
}

// add takes a whole source in one request.
func (a jobAPI) add(r *http.Request) (int, any, error) {
	asked, err := jobOfUpload(r)
	if err != nil {
		return 0, nil, err
	}
	if !isFile(r) {
		return 0, nil, api.BadRequest("the body must be the file itself, as curl -T FILE sends it")
	}
	j, err := a.jobs.Add(r.Context(), asked, uploadOf(r))
	return http.StatusAccepted, j, err
}

// jobOfUpload returns what an upload in one request asks for.
func jobOfUpload(r *http.Request) (api.JobRequest, error) {
	asked := api.JobRequest{Film: r.PathValue("name"), Size: max(r.ContentLength, 0)}
	names, fields := []string{"file", "ladder", "replace", "encryption"}, []any{&asked.File, &asked.Ladder, &asked.Replace, &asked.Encryption}
	for f, v := range reflect.ValueOf(&asked.JobOptions).Elem().Fields() {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		names, fields = append(names, name), append(fields, v.Addr().Interface())
	}
	q, err := strictQuery(r, names...)
	if err != nil {
		return asked, err
	}
	for i, name := range names {
		if !q.Has(name) {
			continue
		}
		if err := parseInto(fields[i], q.Get(name)); err != nil {
			return asked, api.BadRequest("%s: %w", name, err)
		}
	}
	return asked, nil
}

// parseInto sets the field that into points to.
func parseInto(into any, text string) error {
	switch into := into.(type) {
	case *string:
		*into = text
	case *[]string:
		*into = strings.FieldsFunc(text, func(r rune) bool { return r == ',' })
	case *bool:
		on, err := strconv.ParseBool(text)
		if err != nil {
			return errors.New("must be true or false")
		}
		*into = on
	default:
		if json.Unmarshal([]byte(text), into) != nil {
			return errors.New("must be a number")
		}
	}
	return nil
}

// isFile reports whether the body of a request can be a file.
func isFile(r *http.Request) bool {
	return r.ContentLength != 0 && !strings.HasPrefix(r.Header.Get("Content-Type"), "multipart/")
}

// strictQuery returns a request's query, in which a misspelt name is an error.
func strictQuery(r *http.Request, known ...string) (url.Values, error) {
	q, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return nil, api.BadRequest("query: %w", err)
	}
	for name, values := range q {
		if !slices.Contains(known, name) {
			return nil, api.BadRequest("%.40q: unknown parameter; there are %s", name, strings.Join(known, ", "))
		}
		if len(values) > 1 {
			return nil, api.BadRequest("%s: given twice", name)
		}
	}
	return q, nil
}

// A boundedBody is the body of a request to the API: [api.MaxBody] bytes at most, within the listener's ReadTimeout.
type boundedBody struct {
	io.ReadCloser
	whole io.Reader
}

func newBoundedBody(w http.ResponseWriter, body io.ReadCloser) *boundedBody {
	return &boundedBody{http.MaxBytesReader(w, body, api.MaxBody), upload{body, http.NewResponseController(w)}}
}

// uploadOf returns a request's body without those bounds. The caller bounds its size.
func uploadOf(r *http.Request) io.Reader { return r.Body.(*boundedBody).whole }

// peekUpload returns a request's body, or more than [api.MaxBody] bytes of its start, and lets it be read again.
func peekUpload(r *http.Request) ([]byte, error) {
	if r.ContentLength == 0 {
		return nil, nil
	}
	start, err := io.ReadAll(io.LimitReader(uploadOf(r), api.MaxBody+1))
	if err != nil {
		return nil, api.BadRequest("the body is incomplete: %w", err)
	}
	var again io.Reader = bytes.NewReader(start)
	if len(start) > api.MaxBody {
		again = io.MultiReader(again, uploadOf(r))
	}
	*r.Body.(*boundedBody) = boundedBody{http.MaxBytesReader(nil, io.NopCloser(again), api.MaxBody), again}
	return start, nil
}

// An upload is a body that may take any time, as long as it never stalls for maxStall.
type upload struct {
	body io.Reader
	conn *http.ResponseController
}

// Read implements [io.Reader].
func (u upload) Read(p []byte) (int, error) {
	_ = u.conn.SetReadDeadline(time.Now().Add(maxStall)) // a recorder in a test has none
	return u.body.Read(p)
}
