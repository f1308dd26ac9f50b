// Package rehearsal prepares a running service for `weir bench viewers CHANNEL`, and cleans up afterwards.
//
// It promises that test subscribers have random passwords and an expiry, that no customer is changed or removed, and that
// what a killed rehearsal has left is removed without harm to one that is running. Origins remove the rest when it expires.
package rehearsal

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"weir/bench"
	"weir/bench/load/swarm"
	"weir/internal/protocol/api"
)

// Options configures a [Rehearsal].
type Options struct {
	Admin   *api.Client // of an origin, with a token that may change subscribers
	Channel string
	Edges   []*url.URL  // at which viewers start; none: the service's URL for viewers
	TLS     *tls.Config // for those; nil: the system's roots

	Plan  swarm.Plan
	Share swarm.Share
	At    time.Time // when the plan starts; zero: as soon as all is prepared

	Say func(text string) // is told what is being done; required
}

const (
	// Test subscribers outlast their plan by grace, and by importTime for each viewer. In that time they are made, on all
	// machines in turn.
	grace, importTime = 10 * time.Minute, time.Millisecond
	// maxOthers is to how many channels viewers zap.
	maxOthers = 8
)

// A Rehearsal is one machine's test subscribers, and what its viewers have to know of the service.
type Rehearsal struct {
	o        Options
	run      string // in the notes of its subscribers, and of no others
	prober   *prober
	channel  api.Channel
	others   []api.Channel // that are live
	packages packages
	claimed  bool // it may have added a subscriber
}

// Open reads the service, and changes nothing.
func Open(ctx context.Context, o Options) (_ *Rehearsal, err error) {
	r := &Rehearsal{o: o, run: strings.ToLower(rand.Text()[:12]), prober: newProber(o.TLS)}
	if r.channel, err = o.Admin.Channel(ctx, o.Channel); err != nil {
		return nil, err
	}
	channels, err := o.Admin.Channels(ctx)
	if err != nil {
		return nil, err
	}
	// A viewer who zapped to an idle channel would open a connection to its provider.
	r.others = slices.DeleteFunc(channels, func(c api.Channel) bool { return c.Status != api.Live || c.Name == r.channel.Name })
	if r.packages, err = readPackages(ctx, o.Admin); err != nil {
		return nil, err
	}
	if len(o.Edges) > 0 {
		return r, nil
	}
	node, err := o.Admin.Node(ctx)
	if err != nil {
		return nil, err
	}
	edge, err := url.Parse(node.URLs.Viewers)
	if err != nil || edge.Host == "" {
		return nil, fmt.Errorf("%s does not know the viewers' URL: name it after the channel, or set public_url", o.Admin.URL())
	}
	r.o.Edges = []*url.URL{edge}
	return r, nil
}

// Edges returns the URLs at which viewers start.
func (r *Rehearsal) Edges() []*url.URL { return r.o.Edges }

// LowLatency reports whether the viewers' app plays the channel by parts.
func (r *Rehearsal) LowLatency() bool { return r.channel.LowLatency }

// Prepare removes what earlier rehearsals have left, makes the subscribers, and returns when the edges admit them. IPTV
// apps cannot watch if the channel of the result has no StreamID. Whatever it returns, [Rehearsal.Close] must follow.
func (r *Rehearsal) Prepare(ctx context.Context) (*swarm.Audience, error) {
	if _, err := Clean(ctx, r.o.Admin, nil, r.o.Say); err != nil {
		return nil, err
	}
	mixes, err := r.packages.mixes(ctx, r.o.Admin, &r.channel)
	if err != nil {
		return nil, err
	}
	head, err := r.claim(ctx, r.untilEnd()+grace+time.Duration(r.o.Plan.Peak())*importTime)
	if err != nil {
		return nil, err
	}
	offer, err := r.prober.survey(ctx, r.o.Edges[0], head.login, &r.channel, r.packages.someSold(r.others, mixes))
	if err != nil {
		return nil, err
	}
	a := &swarm.Audience{Channel: offer.channel, NoPages: !offer.hasPages}
	if a.Subscribers, err = r.add(ctx, head, mixes, r.othersOf(offer.others)); err != nil {
		return nil, err
	}
	if err := r.awaitEdges(ctx, a.Subscribers[len(a.Subscribers)-1]); err != nil {
		return nil, err
	}
	if time.Until(head.expires) < r.untilEnd() {
		return nil, errors.New("making the test subscribers took so long that they would expire during the run: weir status may say why")
	}
	return a, nil
}

// untilEnd returns in how long the plan would end, if all were prepared now.
func (r *Rehearsal) untilEnd() time.Duration { return max(0, time.Until(r.o.At)) + r.o.Plan.Length() }

// othersOf returns a function that says to which of the channels that play a mix can zap.
func (r *Rehearsal) othersOf(playing []bench.Channel) func(mix) []bench.Channel {
	known := map[mix][]bench.Channel{}
	return func(m mix) []bench.Channel {
		if _, ok := known[m]; !ok {
			known[m] = slices.DeleteFunc(slices.Clone(playing), func(c bench.Channel) bool {
				i := slices.IndexFunc(r.others, func(other api.Channel) bool { return other.Name == c.Name })
				return !r.packages.opens(m, &r.others[i], everywhere)
			})
		}
		return known[m]
	}
}

// Close removes the test subscribers, also if ctx is done. Origins then delete their profiles and their activity.
func (r *Rehearsal) Close(ctx context.Context) error {
	if !r.claimed {
		return nil
	}
	r.o.Say("removing the test subscribers")
	removed, err := remove(context.WithoutCancel(ctx), r.o.Admin, r.run)
	if err != nil {
		return fmt.Errorf("some test subscribers are left until they expire, or until weir bench viewers --clean: %w", err)
	}
	r.o.Say(fmt.Sprintf("all %d are removed", removed))
	return nil
}
