package admin

import (
	"net/http"
	"net/url"
	"slices"
	"strings"

	"weir/encoder"
	"weir/internal/protocol/api"
	"weir/origin"
)

// A channelList is what the parts of a node, and the nodes of a fleet, make of listChannels before [WithSummaries] selects
// a page. Most channels of a large service rest, and an outline has only the names of those.
type channelList struct {
	Channels []api.Channel `json:"channels"` // in no order
	// Resting has the channels that have nothing published and no problem, by their status: idle or stopped.
	Resting map[string][]string `json:"resting,omitempty"`
	// Sketched are those of Channels that lack the details of a resting encoder.
	Sketched []string `json:"sketched,omitempty"`
}

// A scope is what a channelList is requested with. The zero scope has all channels in full.
type scope struct {
	outline bool
	names   []string // nil: all
}

func scopeOf(r *http.Request) scope {
	q := r.URL.Query()
	s := scope{outline: q.Has("outline")}
	if q.Has("names") {
		s.names = strings.Split(q.Get("names"), ",")
	}
	return s
}

// query is the inverse of scopeOf.
func (s scope) query() string {
	switch {
	case s.outline:
		return "outline"
	case s.names != nil:
		return url.Values{"names": {strings.Join(s.names, ",")}}.Encode()
	}
	return ""
}

// listOf has a call of listChannels respond to the caller of r with a scope. The list may have further channels.
func listOf(list Call, r *http.Request, s scope) (channelList, error) {
	sub := subRequest(r, http.MethodGet, api.ChannelsPath)
	sub.URL.RawQuery = s.query()
	_, response, err := list(sub)
	all, _ := response.(channelList) // an error has none
	return all, err
}

// list lists what the origin publishes and what the encoder runs.
func (a encoderAPI) list(r *http.Request) (int, any, error) {
	s := scopeOf(r)
	out := channelList{Channels: []api.Channel{}}
	if s.names == nil {
		out = a.listAll(s.outline)
	}
	for _, name := range s.names {
		if c, err := a.channel(name); err == nil { // else there is none
			out.Channels = append(out.Channels, c)
		}
	}
	return http.StatusOK, out, nil
}

func (a encoderAPI) listAll(outline bool) channelList {
	all, published := []api.Channel{}, map[string]bool{}
	streams, empty := a.streams(outline)
	for _, s := range streams {
		all, published[s.Channel] = append(all, channelOf(s)), true
	}
	encoded, resting := a.encoders(outline, published)
	for _, names := range resting {
		for _, name := range names {
			delete(empty, name)
		}
	}
	for name := range empty { // it waits for its encoder
		if s, err := a.origin.Stream(name); err == nil { // else it has gone meanwhile
			all = append(all, channelOf(s))
		}
	}
	for i, c := range all {
		all[i] = a.withEvent(withEncoder(c, encoded[c.Name]))
		delete(encoded, c.Name)
	}
	all = append(all, unpublished(encoded)...)
	return channelList{Channels: all, Resting: resting}
}

// streams returns what the origin publishes. An outline has only the names of the empty channels.
func (a encoderAPI) streams(outline bool) (described []origin.StreamInfo, empty map[string]bool) {
	switch {
	case a.origin == nil:
		return nil, nil
	case outline:
		return a.origin.Outline()
	}
	return a.origin.Streams(), nil
}

// encoders returns what the encoder does for each channel. An outline has the unpublished ones that rest apart.
func (a encoderAPI) encoders(outline bool, published map[string]bool) (encoded map[string]*api.Encoder, resting map[string][]string) {
	var all []encoder.Status
	if outline {
		var names map[encoder.State][]string
		all, names = a.encoder.Outline(published)
		resting = map[string][]string{api.Idle: names[encoder.Idle], api.Stopped: names[encoder.Stopped]}
	} else {
		all = a.encoder.All()
	}
	encoded = make(map[string]*api.Encoder, len(all))
	for i := range all {
		encoded[all[i].Channel] = encoderOf(&all[i])
	}
	return encoded, resting
}

// sketch moves the resting channels of which more is to be said among the others.
func (l *channelList) sketch(hasMore func(name string) bool) {
	for status, names := range l.Resting {
		l.Resting[status] = slices.DeleteFunc(names, func(name string) bool {
			more := hasMore(name)
			if more {
				l.Channels = append(l.Channels, sketchOf(name, status))
				l.Sketched = append(l.Sketched, name)
			}
			return more
		})
	}
}

// sketchOf returns as much of a resting channel as its status and its problems follow from.
func sketchOf(name, status string) api.Channel {
	e := &api.Encoder{State: string(encoder.Stopped), Inputs: []api.Input{}}
	if status == api.Idle {
		e.State, e.OnDemand = string(encoder.Idle), true
	}
	return unpublished(map[string]*api.Encoder{name: e})[0]
}
