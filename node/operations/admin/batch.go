package admin

import (
	"context"
	"net/http"
	"net/url"
	"slices"

	"weir/internal/protocol/api"
)

// A Batcher changes many channels in one write.
type Batcher interface {
	// LossOfBatch says which recorded media a batch would delete.
	LossOfBatch(ctx context.Context, b *api.ChannelBatch) api.Loss
	// ChangeAll applies a batch that removes nothing, and adds its refusals and warnings to the result.
	ChangeAll(b *api.ChannelBatch, result *api.BatchResult) error
	// ForgetAll removes those of some unpublished channels that have only a definition, and returns the others.
	ForgetAll(names []string) (others []string, err error)
}

// batchAPI changes or removes many channels.
type batchAPI struct {
	batcher      Batcher
	list, remove Call // as operators call them, so that they reach all origins of a fleet
}

// WithBatch adds the operation on many channels to the routes of an origin, which f has forwarded if it has a fleet. They
// have no summaries yet.
func WithBatch(routes []Route, b Batcher, f Forwarder) []Route {
	callOf := func(id string) Call {
		return routes[slices.IndexFunc(routes, func(r Route) bool { return r.id == id })].call
	}
	route := Route{"changeChannels", batchAPI{b, callOf("listChannels"), callOf("removeChannel")}.serve}
	if f.Fleet != nil {
		route.call = f.forward(route.op(), route.call)
	}
	return append(routes, route)
}

func (a batchAPI) serve(r *http.Request) (int, any, error) {
	b, err := readBatch(r)
	if err != nil {
		return 0, nil, err
	}
	all, err := listOf(a.list, r, scope{names: b.Channels})
	if err != nil {
		return 0, nil, err
	}
	published := map[string]bool{}
	for _, c := range all.Channels {
		published[c.Name] = !c.Since.IsZero()
	}
	result, total := api.BatchResult{Refused: map[string]string{}}, len(b.Channels)
	b.Channels = slices.DeleteFunc(b.Channels, func(name string) bool {
		_, exists := published[name]
		if !exists {
			result.Refused[name] = "there is no such channel"
		}
		return !exists
	})
	if !api.IsConfirmed(r) {
		if err := a.batcher.LossOfBatch(r.Context(), &b).Refusal(); err != nil {
			return 0, nil, err
		}
	}
	if b.Remove {
		err = a.removeAll(r, b.Channels, published, &result)
	} else {
		err = a.batcher.ChangeAll(&b, &result)
	}
	result.Done = total - len(result.Refused)
	return http.StatusOK, result, err
}

func readBatch(r *http.Request) (b api.ChannelBatch, _ error) {
	text, err := readUpTo(r, api.MaxBatch)
	if err != nil {
		return b, err
	}
	if err := api.Decode(text, &b); err != nil {
		return b, err
	}
	changes := len(b.Settings)+len(b.AddTags)+len(b.RemoveTags) > 0 || b.Hidden != nil
	switch {
	case len(b.Channels) == 0:
		return b, api.Invalid("channels", "name at least one")
	case changes == b.Remove:
		return b, api.BadRequest("give either remove, or some of settings, hidden, add_tags and remove_tags")
	}
	slices.Sort(b.Channels)
	b.Channels = slices.Compact(b.Channels)
	return b, nil
}

// removeAll removes channels. Those that may have media are removed one by one, each by its origin.
func (a batchAPI) removeAll(r *http.Request, names []string, published map[string]bool, result *api.BatchResult) error {
	byState := map[bool][]string{}
	for _, name := range names {
		byState[published[name]] = append(byState[published[name]], name)
	}
	others, err := a.batcher.ForgetAll(byState[false])
	if err != nil {
		return err
	}
	for _, name := range append(others, byState[true]...) {
		one := subRequest(r, http.MethodDelete, api.ChannelsPath+"/"+name)
		one.SetPathValue("channel", name)
		if api.IsConfirmed(r) {
			api.Confirm(one.URL)
		}
		if _, _, err := a.remove(one); err != nil {
			result.Refused[name] = err.Error()
		}
	}
	return nil
}

// subRequest returns a request without a body from the caller of r.
func subRequest(r *http.Request, method, path string) *http.Request {
	sub := r.Clone(r.Context())
	sub.Method, sub.URL = method, &url.URL{Path: path}
	sub.Body, sub.ContentLength = http.NoBody, 0
	return sub
}
