package reports

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"weir/internal/transport/web"
)

// queryPast requests the problems between two Unix times.
const queryPast = "past&from=%d&to=%d"

// periodOf returns the times in a query, if it is one for past problems.
func periodOf(query string) (_, _ time.Time, ok bool) {
	var from, to int64
	_, err := fmt.Sscanf(query, queryPast, &from, &to)
	return time.Unix(from, 0), time.Unix(to, 0), err == nil
}

// Pasts returns what [Alerts.Past] says on this origin, or else on some of those that the node reports to. One is enough,
// since the origins of a pair or a fleet know the same.
func (x *Exchange) Pasts(ctx context.Context, from, to time.Time) ([]json.RawMessage, error) {
	if x.o.Alerts != nil {
		return []json.RawMessage{x.o.Alerts.Past(from, to)}, nil
	}
	origins, secrets := x.o.Origins()
	names := slices.Sorted(maps.Keys(origins))
	names = names[:min(len(names), originsAsked)]
	pasts, failures := make([]json.RawMessage, len(names)), make([]error, len(names))
	var calls sync.WaitGroup
	for i, name := range names {
		calls.Go(func() {
			req := &web.Request{Method: http.MethodGet, Path: OriginPath, Query: fmt.Sprintf(queryPast, from.Unix(), to.Unix()), Header: credentials(secrets)}
			if r, _, err := fetch(ctx, origins[name], req); err != nil {
				failures[i] = fmt.Errorf("origin %s: %w", name, err)
			} else {
				pasts[i] = r.Past
			}
		})
	}
	calls.Wait()
	pasts = slices.DeleteFunc(pasts, func(past json.RawMessage) bool { return past == nil })
	if len(pasts) == 0 {
		return nil, cmp.Or(cmp.Or(failures...), errors.New("no origin takes this edge's reports"))
	}
	return pasts, nil
}
