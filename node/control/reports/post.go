package reports

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	"weir/internal/base/problem"
	"weir/internal/protocol/api"
	"weir/internal/protocol/directory"
	"weir/internal/transport/web"
)

// OriginPath is where an origin takes the reports of its edges and encoders.
const OriginPath = "/-/reports"

const (
	// afterRefusal is how long a node posts nothing to an origin that has refused its report.
	afterRefusal = time.Minute

	maxPost     = 32 << 10 // bytes
	maxWarnings = 16 << 10 // bytes of those, as JSON with and without their codes
	maxSenders  = 2048
	maxDoubtful = 64 // of those
)

// Announcing has the directories of source say that the origin takes reports. COMPAT(1.2): such an edge waits for that.
func Announcing(source func() *directory.Directory) func() *directory.Directory {
	var last, from *directory.Directory
	return func() *directory.Directory {
		d := source()
		if d == nil {
			return nil
		}
		if d != from {
			last, from = new(*d), d
			last.Reports = true
		}
		return last
	}
}

// An originState is what a node knows of an origin.
type originState struct{ nextPost time.Time }

func (x *Exchange) postToAll(ctx context.Context, own *report, origins map[string]web.Handler, secrets []string) {
	states := make(map[string]*originState, len(origins))
	var calls sync.WaitGroup
	for name, origin := range origins {
		state := cmp.Or(x.origins[name], new(originState))
		states[name] = state
		calls.Go(func() {
			if err := state.post(ctx, origin, *own, secrets); err != nil {
				x.o.Log.Debug("an origin has not taken this node's report", "origin", name, "error", err) // others warn that it is away
			}
		})
	}
	calls.Wait()
	x.origins = states
}

func (s *originState) post(ctx context.Context, origin web.Handler, own report, secrets []string) error {
	if time.Now().Before(s.nextPost) {
		return nil
	}
	own.SetProblems(shortened(own.Problems))
	text, err := json.Marshal(own)
	if err != nil {
		return err
	}
	header := credentials(secrets)
	header.Set("Content-Type", "application/json")
	header.Set("Content-Length", strconv.Itoa(len(text)))
	_, status, err := fetch(ctx, origin, &web.Request{Method: http.MethodPost, Path: OriginPath, Header: header, Body: bytes.NewReader(text)})
	if status/100 == 4 {
		s.nextPost = time.Now().Add(afterRefusal)
	}
	return err
}

// shortened returns as many warnings as fit into a post.
func shortened(all problem.List) problem.List {
	size := 0
	for i, warning := range all {
		text, _ := json.Marshal([]any{warning, warning.Text}) // it has only strings
		size += len(text)
		if size > maxWarnings {
			return append(all[:i:i], problem.Newf(problem.WarningsLeftOut, "", "it has %d more warnings (weir status on its machine)", len(all)-i))
		}
	}
	return all
}

// ServeOrigin responds at [OriginPath] to a sender that is no [Stranger]. No response has traits.
func (x *Exchange) ServeOrigin(req *web.Request, trust Trust) (*web.Response, error) {
	if req.Method == http.MethodPost && req.Body != nil {
		if err := x.take(req, trust); err != nil {
			return nil, err
		}
		return respond(&report{})
	}
	if trust != Member {
		return nil, web.Errorf(http.StatusForbidden, "warnings are only for edges with the origin's subscribers.secret_file, or if it has none, with a pull key whose name begins with edge")
	}
	if from, to, ok := periodOf(req.Query); ok && x.o.Alerts != nil {
		return respond(&report{Past: x.o.Alerts.Past(from, to)})
	}
	return respond(x.overview())
}

func (x *Exchange) take(req *web.Request, trust Trust) error {
	address := req.Remote.Addr().Unmap().String()
	r := &report{received: time.Now(), postedFrom: address}
	if err := json.NewDecoder(io.LimitReader(req.Body, maxPost)).Decode(r); err != nil {
		return api.BadRequest("the report cannot be read, or has more than %d KiB: %w", maxPost>>10, err)
	}
	if trust != Member {
		r.doubt()
	} else if r.Name == api.PartEncoder { // all have that name
		r.Name += " at " + address
	}
	sender := r.Name + " " + r.ID
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.heard[sender] == nil {
		if err := x.checkRoom(r); err != nil {
			return err
		}
		x.supersede(r)
	}
	x.heard[sender] = r
	return nil
}

// doubt leaves of a report only how its sender admits viewers, so that no text of the sender's reaches an operator.
func (r *report) doubt() {
	r.doubtful = true
	r.Machine = api.Machine{ID: "doubtful " + r.ID, Name: "the edge at " + r.postedFrom}
	isText := func(value string) bool { return value != onOff(true) && value != onOff(false) }
	maps.DeleteFunc(r.Traits, func(key string, t Trait) bool {
		if key == "tokens" || key == "subscribers" {
			return slices.ContainsFunc(slices.Concat(t.Uses, t.Accepts), isText)
		}
		return key != "subscribers.secret_file" // its values are never shown
	})
}

// checkRoom returns an error if a new sender is one too many. The caller holds mu.
func (x *Exchange) checkRoom(r *report) error {
	doubtful := 0
	for _, other := range x.heard {
		if other.doubtful {
			doubtful++
		}
	}
	if len(x.heard) >= maxSenders || r.doubtful && doubtful >= maxDoubtful {
		return web.Errorf(http.StatusTooManyRequests, "the origin has the reports of too many nodes already")
	}
	return nil
}

// supersede takes the reports with a new sender's name and address to be from before its restart. Another node of that
// name counts again with its next post. The caller holds mu.
func (x *Exchange) supersede(r *report) {
	for sender, other := range x.heard {
		if other.Name == r.Name && other.postedFrom == r.postedFrom {
			former := *other // others read it without the lock
			former.superseded = true
			x.heard[sender] = &former
		}
	}
}
