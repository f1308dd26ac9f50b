package headroom

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"time"

	"weir/internal/protocol/api"
	"weir/node/config"
)

// Facts are what one node has found out about its service.
type Facts struct {
	Now time.Time

	Channel      *api.Channel // nil: ChannelError says why it is not known
	ChannelError string
	Definition   api.Definition

	Machines []api.Machine
	Members  []api.Member // of the node's cluster; nil: it is no edge
	Joined   []api.JoinedMachine
	Viewers  api.Viewers // of all channels

	Peer  *api.PeerStatus // nil: the origin that was asked is in no pair
	Fleet []api.FleetNode // nil: there is none

	Snapshots      *api.Snapshots // nil: SnapshotsError says why they are not known
	SnapshotsError error

	Failures []string // of the other requests
}

// gatherTimeout bounds each request. They run at the same time.
const gatherTimeout = 6 * time.Second

// Gather requests the facts from the API of a node. It fails only if the service has no such channel.
func Gather(ctx context.Context, node http.RoundTripper, channel string) (*Facts, error) {
	c, err := api.New(api.Options{URL: "http://localhost", Timeout: gatherTimeout, Transport: node})
	if err != nil {
		panic("BUG: " + err.Error())
	}
	var (
		calls      sync.WaitGroup
		self       = start(ctx, &calls, c.Node)
		machines   = start(ctx, &calls, c.Machines)
		cluster    = start(ctx, &calls, c.Cluster)
		joined     = start(ctx, &calls, c.Membership)
		fleet      = start(ctx, &calls, c.Fleet)
		snapshots  = start(ctx, &calls, c.Snapshots)
		viewers    = start(ctx, &calls, func(ctx context.Context) (api.Viewers, error) { return c.Viewers(ctx, "") })
		published  = start(ctx, &calls, func(ctx context.Context) (api.Channel, error) { return c.Channel(ctx, channel) })
		definition = start(ctx, &calls, func(ctx context.Context) (api.Definition, error) { return c.Definition(ctx, channel) })
	)
	calls.Wait()

	f := &Facts{Now: time.Now(), Definition: definition.value, Machines: machines.value.Machines, Members: cluster.value.Members,
		Joined: joined.value.Machines, Viewers: viewers.value, Peer: self.value.Status.Peer, Fleet: fleet.value.Nodes, SnapshotsError: snapshots.err}
	if snapshots.err == nil {
		f.Snapshots = &snapshots.value
	}
	f.note("the state of the origin", self.err)
	f.note("the list of machines", machines.err)
	f.note("the list of edges", cluster.err)
	f.note("the list of joined machines", joined.err)
	f.note("the list of the fleet's nodes", fleet.err)
	f.note("the count of viewers", viewers.err)
	f.note("the channel's settings", definition.err)

	switch {
	case published.err == nil:
		f.Channel = &published.value
	case reasonOf(published.err) != "no_such_channel" || definition.err != nil:
		f.ChannelError = published.err.Error()
	case f.Definition.Source == api.SourceNone:
		return nil, api.Errorf(http.StatusNotFound, "no_such_channel", "there is no channel %s: weir channel list shows their names", channel)
	default:
		f.Channel = f.unpushed(channel)
	}
	return f, nil
}

// A result is that of a request.
type result[T any] struct {
	value T
	err   error
}

// start returns a result that is set when calls has ended.
func start[T any](ctx context.Context, calls *sync.WaitGroup, request func(context.Context) (T, error)) *result[T] {
	r := new(result[T])
	calls.Go(func() { r.value, r.err = request(ctx) })
	return r
}

// note adds why a request has failed, unless the node merely lacks that part.
func (f *Facts) note(what string, err error) {
	if err != nil && reasonOf(err) != "no_such_path" {
		f.Failures = append(f.Failures, "weir cannot get "+what+": "+err.Error())
	}
}

// unpushed returns a channel of which there are only settings, because its encoder pushes by HTTP and has not begun.
func (f *Facts) unpushed(name string) *api.Channel {
	var event api.Event
	event.Start, _ = config.Date(setting[string](f, "start")) // the origin has checked both
	event.End, _ = config.Date(setting[string](f, "end"))
	return &api.Channel{Name: name, State: api.Waiting, Status: api.Waiting, Event: &event}
}

// setting returns the value that a key of the channel has, or the zero value.
func setting[T any](f *Facts, key string) T {
	value, own := f.Definition.Settings[key]
	if !own {
		value = f.Definition.Defaults[key]
	}
	typed, _ := value.(T)
	return typed
}

func reasonOf(err error) string {
	if e, ok := errors.AsType[*api.Error](err); ok {
		return e.Reason
	}
	return ""
}
