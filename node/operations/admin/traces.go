package admin

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"

	"weir/edge/subscribers"
	"weir/internal/protocol/api"
)

// A Tracer reads the watermarks of captures.
type Tracer interface {
	Start(ctx context.Context, r api.TraceRequest, by string) (api.Trace, error)
	List() api.Traces
	Get(id string) (api.Trace, error)
	Receive(ctx context.Context, id string, offset int64, piece []byte) (api.Trace, error)
	Cancel(ctx context.Context, id string) (api.Trace, error)
}

// TraceRoutes returns the API about traces.
func TraceRoutes(t Tracer) []Route {
	return []Route{
		{"listTraces", func(*http.Request) (int, any, error) { return http.StatusOK, t.List(), nil }},
		{"startTrace", func(r *http.Request) (int, any, error) {
			asked, err := readTraceRequest(r)
			if err != nil {
				return 0, nil, err
			}
			started, err := t.Start(r.Context(), asked, cmp.Or(callerOf(r).via, callerOf(r).Name))
			if err != nil {
				return 0, nil, err
			}
			return http.StatusCreated, started, nil
		}},
		{"getTrace", func(r *http.Request) (int, any, error) { return okWith(t.Get(r.PathValue("trace"))) }},
		{"sendTracePiece", func(r *http.Request) (int, any, error) {
			offset, err := strconv.ParseInt(r.URL.Query().Get("offset"), 10, 64)
			if err != nil {
				return 0, nil, api.Invalid("offset", "must be the offset of wanted")
			}
			piece, err := readUpTo(r, api.TracePiece)
			if err != nil {
				return 0, nil, err
			}
			return okWith(t.Receive(r.Context(), r.PathValue("trace"), offset, piece))
		}},
		{"cancelTrace", func(r *http.Request) (int, any, error) {
			cancelled, err := t.Cancel(r.Context(), r.PathValue("trace"))
			if err != nil {
				return 0, nil, err
			}
			return http.StatusOK, cancelled, nil
		}},
	}
}

func readTraceRequest(r *http.Request) (asked api.TraceRequest, _ error) {
	text, err := readUpTo(r, api.MaxTraceRequest)
	if err != nil {
		return asked, err
	}
	err = api.Decode(text, &asked)
	return asked, err
}

// withKnownSubjects returns routes that add the viewers of links and sessions to a trace, since only edges know them.
func (a *Server) withKnownSubjects(routes []Route) []Route {
	return wrapped(routes, func(op *api.Operation, call Call) Call {
		if op.ID != "startTrace" || a.o.Linking == nil {
			return call
		}
		return func(r *http.Request) (int, any, error) {
			asked, err := readTraceRequest(r)
			if err != nil {
				return 0, nil, err
			}
			if asked.Known == nil {
				asked.Known = linkAPI{a.o.Linking, &a.o, a.guard}.known(r.Context())
			}
			text, err := json.Marshal(asked)
			if err != nil {
				return 0, nil, err
			}
			r.Body.(*boundedBody).whole = bytes.NewReader(text)
			r.ContentLength = int64(len(text))
			return call(r)
		}
	})
}

// known returns all edges' links, the subjects of their sessions, and the issuers of tokens.
func (a linkAPI) known(ctx context.Context) *api.TraceKnown {
	links := a.gather(ctx, selection{paging: paging{limit: maxRows}})
	k := &api.TraceKnown{Subjects: []string{}, Links: map[string]string{}, Issuers: a.Issuers(), Missing: links.Missing}
	for _, l := range links.Rows {
		k.Links[l.ID] = l.Subject
	}
	if left := links.Total - len(links.Rows); left > 0 {
		k.Missing = append(k.Missing, fmt.Sprintf("the oldest %d links", left))
	}
	s, err := a.Sessions.Sessions(ctx, nil)
	if err != nil {
		k.Missing = append(k.Missing, "the sessions: "+err.Error())
	}
	for _, edge := range s.Silent {
		k.Missing = append(k.Missing, "the sessions of "+edge)
	}
	for _, one := range s.Sessions {
		if one.Subject != "" && one.Issuer != subscribers.Issuer {
			k.Subjects = append(k.Subjects, one.Subject)
			k.Issuers = append(k.Issuers, one.Issuer)
		}
	}
	if left := s.All - len(s.Sessions); left > 0 && len(k.Subjects) > 0 {
		k.Missing = append(k.Missing, fmt.Sprintf("the oldest %d sessions", left))
	}
	return k
}
