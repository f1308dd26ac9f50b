package admin

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"net/url"
	"path"
	"slices"
	"time"

	"weir/internal/base/loop"
	"weir/internal/protocol/api"
	"weir/internal/protocol/directory"
	"weir/internal/transport/web"
	"weir/token"
)

// A link opens a name, and so would open the next title that gets it. So a removal revokes the title's links.

// An endOfLinks ends the links of titles, such as /live/news, and returns how many it has revoked itself.
type endOfLinks func(ctx context.Context, titles []string) (revoked int, _ error)

// withLinksEnded returns routes that end the links of the titles that they remove. A separate origin leaves that to its edges.
func (a *Server) withLinksEnded(routes []Route) []Route {
	var end endOfLinks
	switch {
	case a.o.Linking != nil:
		end = linkAPI{a.o.Linking, &a.o, a.guard}.endAtAllEdges
	case a.o.Removals != nil:
		end = a.o.Removals.add
	default:
		return routes
	}
	return wrapped(routes, func(op *api.Operation, call Call) Call {
		switch op.ID {
		case "removeChannel":
			return end.after(call, "/live/", "channel")
		case "removeVOD":
			return end.after(call, "/vod/", "name")
		case "changeChannels":
			return end.afterBatch(call)
		}
		return call
	})
}

// after returns a call that also ends the links of the title that a wildcard of its path names. It does so for a channel
// that is gone already too, such as one that was taken out of the config file.
func (end endOfLinks) after(remove Call, area, wildcard string) Call {
	return func(r *http.Request) (int, any, error) {
		status, response, failure := remove(r)
		name := r.PathValue(wildcard)
		if failure != nil && web.ReasonOf(failure) != "no_such_channel" || !titleName.MatchString(name) {
			return status, response, failure
		}
		revoked, err := end(r.Context(), []string{area + name})
		if err != nil {
			return 0, nil, err
		}
		if failure != nil && revoked > 0 {
			failure = api.Errorf(http.StatusNotFound, "no_such_channel", "there is no such channel, but the links to that name are now revoked")
		}
		return status, response, failure
	}
}

func (end endOfLinks) afterBatch(change Call) Call {
	return func(r *http.Request) (int, any, error) {
		text, err := readUpTo(r, api.MaxBatch)
		if err != nil {
			return 0, nil, err
		}
		r.Body.(*boundedBody).whole = bytes.NewReader(text) // for the call to read again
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
		var titles []string
		for _, name := range b.Channels {
			if result.Refused[name] == "" && titleName.MatchString(name) {
				titles = append(titles, "/live/"+name)
			}
		}
		_, err = end(r.Context(), titles)
		return status, response, err
	}
}

// title returns the channel or the video of a link as a key of [directory.Removed].
func (l *storedLink) title() string {
	if l.Video != "" {
		return "/vod/" + l.Video
	}
	return "/live/" + l.Channel
}

// endAtAllEdges is an [endOfLinks].
func (a linkAPI) endAtAllEdges(ctx context.Context, titles []string) (int, error) {
	ctx = context.WithoutCancel(ctx)
	slices.Sort(titles)
	links := slices.DeleteFunc(a.gather(ctx, selectionOfTitles(titles)).Rows, func(l storedLink) bool {
		_, isRemoved := slices.BinarySearch(titles, l.title())
		return !isRemoved
	})
	return a.end(ctx, links)
}

// selectionOfTitles returns a selection that has the links of titles, and of a single title no others.
func selectionOfTitles(titles []string) selection {
	s := selection{paging: paging{limit: maxRows}}
	if len(titles) != 1 {
		return s
	}
	field := map[string]string{"/live/": "channel", "/vod/": "video"}
	area, name := path.Split(titles[0])
	s.Values = url.Values{field[area]: {name}}
	return s
}

// end revokes the links that are not revoked yet. It waits for no other edge.
func (k *Linking) end(ctx context.Context, links []storedLink) (revoked int, _ error) {
	for _, l := range links {
		claims := token.Claims{ID: l.ID, Subject: l.Subject, Issuer: l.Issuer, IssuedAt: l.Made}
		if k.Revoked.Reaches(&claims, time.Now()) {
			continue
		}
		asked := api.RevocationRequest{Token: l.ID, For: new(api.Seconds(revokedFor(&l))), Wait: new(api.Seconds(0))}
		if _, _, err := revoke(ctx, k.Revocations, &asked); err != nil {
			return revoked, fmt.Errorf("the title is removed, but its link %s is not revoked: %w", l.ID, err)
		}
		revoked++
	}
	return revoked, nil
}

// revokedFor returns how long the revocation of a link has to last. The clocks of edges differ.
func revokedFor(l *storedLink) time.Duration {
	return min(token.LongestRevocation, time.Until(l.Expires)+time.Hour)
}

// FollowRemovals revokes this edge's links to the titles that its origins announce as removed, until ctx is done.
func (k *Linking) FollowRemovals(ctx context.Context, announced func() directory.Removed, log *slog.Logger) error {
	var handled directory.Removed
	var failed bool
	for range loop.OnBeat(ctx, time.Second) {
		removed := announced()
		if maps.EqualFunc(removed, handled, time.Time.Equal) {
			continue
		}
		err := k.endOwn(ctx, removed)
		if err == nil {
			handled = removed
		} else if !failed {
			log.Warn("cannot revoke the links of a removed title", "error", err)
		}
		failed = err != nil
	}
	return nil
}

// endOwn revokes the links that this edge has made before their titles were removed, unless an operator has lifted that since.
func (k *Linking) endOwn(ctx context.Context, removed directory.Removed) error {
	all, unread := k.Links.Newest()
	decided := map[string]time.Time{}
	for _, x := range k.Revocations.All() {
		if x.By == token.ByToken {
			decided[x.Value] = x.Made
		}
	}
	var links []storedLink
	for l := range all {
		if at := removed[l.title()]; l.Made.Before(at) && decided[l.ID].Before(at) {
			links = append(links, *l)
		}
	}
	_, err := k.end(ctx, links)
	return errors.Join(err, unread)
}
