// Package purge removes objects from the caches of all edges of a cluster.
//
// It promises that an edge which has applied a purge serves nothing from before it,
// also after a restart, and that operators can see which edges have.
package purge

import (
	"context"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"weir/edge"
	"weir/edge/cluster"
	"weir/internal/base/redact"
	"weir/internal/protocol/api"
	"weir/internal/transport/web"
	"weir/token"
)

// Ledger distributes records to all edges of a cluster, which apply them.
type Ledger interface {
	Issue(ctx context.Context, kind byte, payload []byte) (cluster.Record, error) // applied on this edge when it returns
	Await(ctx context.Context, r cluster.Record) []cluster.Ack
	Acks(r cluster.Record) []cluster.Ack
}

// PurgerOptions configures a purger. All must be given.
type PurgerOptions struct {
	Applier *Applier
	Ledger  Ledger                                  // its records go to Applier
	Locate  func(url string) (edge.Location, error) // where the edge keeps the object of a URL
}

// A Purger purges the caches of all edges of a cluster.
type Purger struct{ o PurgerOptions }

func NewPurger(o PurgerOptions) *Purger { return &Purger{o} }

// Purge purges what r names, and waits for the other edges until ctx is done.
func (p *Purger) Purge(ctx context.Context, r *api.PurgeRequest) (api.Purge, error) {
	asked, err := p.parse(r)
	if err != nil {
		return api.Purge{}, err
	}
	record, err := p.o.Ledger.Issue(context.Background(), RecordKind, asked.payload()) // not ctx: applying it is not abandoned halfway
	if err != nil {
		return api.Purge{}, &web.Error{Status: http.StatusServiceUnavailable, Reason: "closing", Err: err}
	}
	p.o.Ledger.Await(ctx, record)
	return p.Find(purgeID(record))
}

// Purges returns those that are remembered, the latest first.
func (p *Purger) Purges() []api.Purge {
	out := []api.Purge{}
	for _, a := range slices.Backward(p.o.Applier.all()) {
		out = append(out, p.describe(a))
	}
	return out
}

// Find returns the purge with an ID.
func (p *Purger) Find(id string) (api.Purge, error) {
	a, ok := p.o.Applier.find(id)
	if !ok {
		return api.Purge{}, api.Errorf(http.StatusNotFound, "no_such_purge", "purge %.80q: not among the last %d that were applied on this edge", id, maxPurges)
	}
	return p.describe(a), nil
}

func (p *Purger) describe(a appliedPurge) api.Purge {
	value := a.value
	if a.scope == byURL || a.scope == byPrefix {
		value = api.FormatKey(value) // it can be purged again as it is
	}
	out := api.Purge{ID: purgeID(a.record), Node: a.record.Node, Scope: a.scope.String(), Value: value, Soft: a.soft, At: a.at, Warning: a.warning, Done: true}
	for _, ack := range p.o.Ledger.Acks(a.record) {
		out.Members = append(out.Members, api.PurgeMember{Name: ack.Member, Applied: ack.Done})
		out.Done = out.Done && ack.Done
	}
	return out
}

var channelName = regexp.MustCompile(`^[a-z0-9][a-z0-9_-]{0,63}$`)

// parse returns the purge that a request describes.
func (p *Purger) parse(r *api.PurgeRequest) (out purge, err error) {
	named := 0
	for _, given := range []bool{r.URL != "", r.Prefix != "", r.Channel != "", r.Tag != "", r.Everything} {
		if given {
			named++
		}
	}
	out.soft = r.Soft
	if named != 1 {
		return out, api.BadRequest("give exactly one of url, prefix, channel, tag and everything")
	}
	switch {
	case r.URL != "":
		out.scope = byURL
		out.value, err = p.keyOfURL(r.URL)
	case r.Prefix != "":
		out.scope = byPrefix
		out.value, err = p.keyOfPrefix(r.Prefix)
	case r.Channel != "":
		out.scope, out.value = byChannel, r.Channel
		if !channelName.MatchString(out.value) {
			err = api.BadRequest("channel: %.80q is not a channel's name: give the name alone, as in news", r.Channel)
		}
	case r.Tag != "":
		out.scope, out.value = byTag, r.Tag
		if strings.ContainsAny(out.value, " \t\r\n,") {
			err = api.BadRequest("tag: %.80q: give one tag, without spaces and commas", r.Tag)
		}
	}
	if err != nil {
		return out, err
	}
	if len(out.payload()) > cluster.MaxPayload {
		return out, api.BadRequest("%s: has more than %d bytes: purge a prefix", out.scope, cluster.MaxPayload-2)
	}
	for _, one := range out.all() {
		if err := one.Check(); err != nil {
			return out, api.BadRequest("%s: %w", out.scope, err)
		}
	}
	return out, nil
}

// keyOfURL returns what a URL is purged by. Its viewer's token, which it may contain, is no part of
// that, and of its query only what the edge uses.
func (p *Purger) keyOfURL(raw string) (string, error) {
	location, err := p.o.Locate(raw)
	if err != nil {
		return "", api.BadRequest("url: %w", err)
	}
	return edge.PurgeKey(location.Path, location.Query), nil
}

// keyOfPrefix returns what a path, or the path of a URL, is purged by.
func (p *Purger) keyOfPrefix(raw string) (string, error) {
	if strings.Contains(raw, "?") {
		return "", api.BadRequest("prefix: %.80q: a prefix has no query", redact.TextWithPaths(raw))
	}
	location, err := p.o.Locate(raw)
	if err != nil {
		return "", api.BadRequest("prefix: %w", err)
	}
	if location.Path == "/" && strings.Contains(raw, token.PathPrefix) {
		return "", api.BadRequest("prefix: contains only a viewer's token and no path")
	}
	return edge.PurgeKey(location.Path, ""), nil
}
