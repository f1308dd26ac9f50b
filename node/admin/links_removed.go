package admin

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"time"

	"weir/internal/protocol/api"
	"weir/token"
)

// withLinksEnded returns routes that revoke the links of the titles that they remove. A link opens a name, and so would
// open the next title that gets it.
func (a *Server) withLinksEnded(routes []Route) []Route {
	if a.o.Linking == nil {
		return routes
	}
	links := linkAPI{a.o.Linking, &a.o, a.guard}
	return wrapped(routes, func(op *api.Operation, call Call) Call {
		switch op.ID {
		case "removeChannel":
			return links.endAfter(call, "channel", "channel")
		case "removeVOD":
			return links.endAfter(call, "video", "name")
		case "changeChannels":
			return links.endAfterBatch(call)
		}
		return call
	})
}

// endAfter returns a call that also revokes the links of the title that a wildcard of its path names.
func (a linkAPI) endAfter(remove Call, field, wildcard string) Call {
	return func(r *http.Request) (int, any, error) {
		status, response, err := remove(r)
		if err == nil {
			name := r.PathValue(wildcard)
			err = a.end(r.Context(), url.Values{field: {name}}, func(*storedLink) bool { return true })
		}
		return status, response, err
	}
}

func (a linkAPI) endAfterBatch(change Call) Call {
	return func(r *http.Request) (int, any, error) {
		text, err := readUpTo(r, api.MaxBatch)
		if err != nil {
			return 0, nil, err
		}
		r.Body.(*boundedBody).whole.body = bytes.NewReader(text) // for the call to read again
		status, response, err := change(r)
		if err != nil {
			return 0, nil, err
		}
		var b api.ChannelBatch
		if err := json.Unmarshal(text, &b); err != nil || !b.Remove {
			return status, response, err
		}
		result, err := responseAs[api.BatchResult](response)
		if err != nil {
			return 0, nil, err
		}
		slices.Sort(b.Channels)
		return status, response, a.end(r.Context(), nil, func(l *storedLink) bool {
			_, named := slices.BinarySearch(b.Channels, l.Channel)
			return named && result.Refused[l.Channel] == ""
		})
	}
}

// end revokes those of the selected links that are of a removed title. It waits for no other edge.
func (a linkAPI) end(ctx context.Context, selected url.Values, isRemoved func(*storedLink) bool) error {
	ctx = context.WithoutCancel(ctx)
	for _, l := range a.gather(ctx, selection{paging{limit: maxRows}, selected}).Rows {
		claims := token.Claims{ID: l.ID, Subject: l.Subject, Issuer: l.Issuer, IssuedAt: l.Made}
		if !isRemoved(&l) || a.Revoked.Reaches(&claims, time.Now()) {
			continue
		}
		asked := api.RevocationRequest{Token: l.ID, For: new(api.Seconds(revokedFor(&l))), Wait: new(api.Seconds(0))}
		if _, _, err := revoke(ctx, a.Revocations, &asked); err != nil {
			return fmt.Errorf("the title is removed, but its link %s is not revoked: %w", l.ID, err)
		}
	}
	return nil
}

// revokedFor returns how long the revocation of a link has to last. The clocks of edges differ.
func revokedFor(l *storedLink) time.Duration {
	return min(token.LongestRevocation, time.Until(l.Expires)+time.Hour)
}
