package admin

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"

	"weir/edge/cluster"
	"weir/edge/subscribers"
	"weir/internal/base/abridge"
	"weir/internal/protocol/api"
	"weir/token"
)

// Defaults of blocks.
const (
	usualBlock = 24 * time.Hour
	usualEnd   = 10 * time.Minute // a player that is refused gives up long before
	blockWait  = 2 * time.Second
)

// Blocking is what an edge shuts viewers out with, beside its revocations.
type Blocking struct {
	// Subscriber returns a subscriber's name as it is spelled; "": there is none.
	Subscriber func(name string) string
	// AwaitSubscriber returns which edges have a subscriber's link and suspension, once all do or ctx is done.
	AwaitSubscriber func(ctx context.Context, name, link string, suspended bool) []cluster.Ack
	// Lost returns the edges that are lost, and may still have viewers.
	Lost func() []string
	// Blocked returns a session of each account that a block would hit, from all edges.
	Blocked func(context.Context, token.Block) api.Sessions
	// Shared returns clients.trusted_proxies and clients.exempt.
	Shared func() (proxies, exempt []netip.Prefix)
}

// blockAPI blocks addresses, ends sessions, and says whether all edges have applied that.
type blockAPI struct{ *Linking }

func (a blockAPI) routes() []Route {
	return []Route{
		{"listBlocks", a.list},
		{"block", a.block},
		{"endSessions", a.end},
		{"checkSubscriber", a.checkSubscriber},
	}
}

// inForce returns the blocks that are, the newest first.
func (a blockAPI) inForce() (all []api.Block) {
	for _, x := range a.Revocations.All() {
		if b, is := x.Block(); is && !x.Before.IsZero() {
			all = append(all, blockOf(b, x))
		}
	}
	return all
}

func blockOf(b token.Block, x token.Revocation) api.Block {
	out := api.Block{Kind: string(b.Kind), Value: b.Value, Subject: b.Subject, Made: x.Made}
	if !x.Before.IsZero() {
		out.Until = x.Until
	}
	return out
}

// find returns the block of a value, if one is in force.
func (a blockAPI) find(kind token.BlockKind, value string) (token.Block, bool) {
	hashed := token.HashedSubject(value)
	for _, b := range a.inForce() {
		if b.Kind == string(kind) && (b.Value == value || b.Value == hashed) {
			return token.Block{Kind: kind, Value: value, Subject: b.Subject}, true
		}
	}
	return token.Block{Kind: kind, Value: value}, false
}

func (a blockAPI) list(r *http.Request) (int, any, error) {
	p, err := pagingOf(r)
	if err != nil {
		return 0, nil, err
	} else if !r.URL.Query().Has("limit") {
		p.limit = token.MaxBlocks
	}
	page, total := pageOf(p, a.inForce(), func(b api.Block) string { return strings.ToLower(b.Kind + " " + b.Value + " " + b.Subject) })
	return http.StatusOK, api.Blocks{Blocks: append([]api.Block{}, page...), Total: total}, nil
}

func (a blockAPI) block(r *http.Request) (int, any, error) {
	var asked api.BlockRequest
	if err := api.ReadBody(r, &asked); err != nil {
		return 0, nil, err
	}
	network, err := networkOf(asked.Address)
	if err != nil {
		return 0, nil, err
	}
	if asked.Lift {
		return a.lift(r.Context(), token.OfAddress, network.String(), asked.Wait)
	}
	if err := a.checkNetwork(network, asked.Force); err != nil {
		return 0, nil, err
	}
	life, err := lifeOfBlock(asked.For, usualBlock)
	if err != nil {
		return 0, nil, err
	}
	b := token.Block{Kind: token.OfAddress, Value: network.String()}
	if err := a.checkLockout(r, b); err != nil {
		return 0, nil, err
	}
	return a.add(r.Context(), b, life, asked.Wait)
}

// checkLockout refuses a block that may hit several accounts, unless the request is confirmed.
func (a blockAPI) checkLockout(r *http.Request, b token.Block) error {
	if api.IsConfirmed(r) || b.Kind == token.OfDevice { // a device has one account
		return nil
	}
	hit := a.Blocked(r.Context(), b)
	if b.Kind == token.OfAccount && a.Subscriber(b.Value) == b.Value { // also while they do not play
		hit.Sessions = append(hit.Sessions, api.Session{Issuer: subscribers.Issuer, Subject: b.Value})
		hit.All++
	}
	hit.Silent = append(hit.Silent, a.Lost()...)
	return hit.Lockout().Refusal()
}

// networkOf reads an address or a prefix.
func networkOf(text string) (netip.Prefix, error) {
	network, err := netip.ParsePrefix(text)
	if address, notOne := netip.ParseAddr(text); notOne == nil {
		address = address.Unmap()
		network, err = address.Prefix(min(address.BitLen(), 64)) // an IPv6 client can use any address in its /64
	}
	if err != nil || network.Addr().Is4In6() {
		return network, api.Invalid("address", "must be an address or a prefix, such as 192.0.2.7, 192.0.2.0/24 or 2001:db8::/48")
	}
	return network.Masked(), nil
}

// checkNetwork refuses a block that would have no effect, or probably more than the operator wants.
func (a blockAPI) checkNetwork(network netip.Prefix, force bool) error {
	widest, wide := 8, 16
	if network.Addr().Is6() {
		widest, wide = 16, 32
	}
	proxies, exempt := a.Shared()
	doubt := ""
	switch {
	case network.Bits() < widest:
		return api.Invalid("address", "%s would shut out a large part of the Internet: /%d is the widest block", network, widest)
	case slices.ContainsFunc(proxies, func(p netip.Prefix) bool { return p.Overlaps(network) && p.Bits() <= network.Bits() }):
		return api.Invalid("address", "%s is in clients.trusted_proxies, which edges never block: block the viewer's own address", network)
	case network.Bits() < wide:
		doubt = "may have a provider's whole network"
	case slices.ContainsFunc(proxies, network.Overlaps):
		doubt = "has one of clients.trusted_proxies, which stays open"
	case slices.ContainsFunc(exempt, network.Overlaps):
		doubt = "overlaps clients.exempt, whose addresses many viewers share"
	}
	if doubt != "" && !force {
		return api.Errorf(http.StatusConflict, "wide_block", "%s %s: if you mean it, repeat this with --force, or force in the API", network, doubt)
	}
	return nil
}

func lifeOfBlock(asked *api.Seconds, usual time.Duration) (time.Duration, error) {
	if asked == nil {
		return usual, nil
	}
	life := asked.Duration()
	if life < time.Second || life > token.LongestBlock {
		return 0, api.Invalid("for", "must be from one second to 30 days")
	}
	return life, nil
}

func (a blockAPI) end(r *http.Request) (int, any, error) {
	var asked api.EndRequest
	if err := api.ReadBody(r, &asked); err != nil {
		return 0, nil, err
	}
	if (asked.Device == "") == (asked.Subject == "") {
		return 0, nil, api.BadRequest("give exactly one of device and subject")
	}
	b := token.Block{Kind: token.OfDevice, Value: strings.ToLower(asked.Device)}
	subscriber := a.Subscriber(asked.Subject)
	if asked.Subject != "" {
		b = token.Block{Kind: token.OfAccount, Value: cmp.Or(subscriber, asked.Subject)}
	}
	if asked.Lift {
		return a.lift(r.Context(), b.Kind, b.Value, asked.Wait)
	}
	life, err := lifeOfBlock(asked.For, usualEnd)
	if err != nil {
		return 0, nil, err
	}
	b, known := a.find(b.Kind, b.Value) // its sessions are gone, and it gets another end
	if !known && subscriber == "" {
		if b, err = a.running(r.Context(), b); err != nil {
			return 0, nil, err
		}
	}
	if err := a.checkLockout(r, b); err != nil {
		return 0, nil, err
	}
	return a.add(r.Context(), b, life, asked.Wait)
}

// running returns b with the subject of its device, or an error if it would end no session.
func (a blockAPI) running(ctx context.Context, b token.Block) (token.Block, error) {
	filter := url.Values{"subject": {b.Value}}
	if b.Kind == token.OfDevice {
		filter = url.Values{"device": {b.Value}}
	}
	found, err := a.Sessions.Sessions(ctx, filter)
	if err != nil {
		return b, err
	}
	if len(found.Sessions) > 0 {
		if b.Kind == token.OfDevice {
			b.Subject = abridge.Text(found.Sessions[0].Subject, maxSubject)
		}
		return b, nil
	}
	silent := ""
	if len(found.Silent) > 0 {
		silent = ". These edges did not respond: " + abridge.List(found.Silent, 5)
	}
	return b, api.Errorf(http.StatusNotFound, "no_such_session", "nothing was ended, since no session of the %s %.64q is running%s", b.Kind, b.Value, silent)
}

func (a blockAPI) add(ctx context.Context, b token.Block, life time.Duration, wait *api.Seconds) (int, any, error) {
	now := time.Now().UTC()
	if a.Revoked.CountBlocks(now) >= token.MaxBlocks {
		if _, known := a.find(b.Kind, b.Value); !known {
			return 0, nil, api.Errorf(http.StatusConflict, "too_many", "%d blocks are in force: lift some, or block networks instead of addresses", token.MaxBlocks)
		}
	}
	return a.issue(ctx, b, b.Revocation(now, life), wait)
}

func (a blockAPI) lift(ctx context.Context, kind token.BlockKind, value string, wait *api.Seconds) (int, any, error) {
	b, known := a.find(kind, value)
	if !known {
		return 0, nil, api.Errorf(http.StatusNotFound, "no_such_block", "no block of exactly the %s %.64q is in force: weir blocks list shows those that are", kind, value)
	}
	x := b.Revocation(time.Now().UTC(), time.Second)
	x.Before = time.Time{}
	return a.issue(ctx, b, x, wait)
}

// issue returns 200 when a block is in force on all edges, and 202 while it is not.
func (a blockAPI) issue(ctx context.Context, b token.Block, x token.Revocation, wait *api.Seconds) (int, any, error) {
	if err := x.Check(); err != nil {
		return 0, nil, api.BadRequest("%w", err)
	}
	ctx, cancel, err := waitFor(ctx, cmp.Or(wait, new(api.Seconds(blockWait))))
	if err != nil {
		return 0, nil, err
	}
	defer cancel()
	x, acks, unsaved, err := a.Revocations.Revoke(ctx, x)
	if errors.Is(err, token.ErrFull) {
		err = api.Errorf(http.StatusConflict, "too_many", "%w", err)
	}
	if err != nil {
		return 0, nil, err
	}
	out := api.BlockResult{Block: blockOf(b, x), Confirmation: a.confirmation(acks)}
	out.Unsaved, out.Warning = whyUnsaved(unsaved)
	return appliedStatus(out.Done), out, nil
}

// confirmation is done once each edge has acknowledged, and none is lost.
func (a blockAPI) confirmation(acks []cluster.Ack) (c api.Confirmation) {
	c.Unconfirmed = a.Lost()
	for _, ack := range acks {
		switch {
		case slices.Contains(c.Unconfirmed, ack.Member):
		case ack.Done:
			c.Edges++
		default:
			c.Unconfirmed = append(c.Unconfirmed, ack.Member)
		}
	}
	slices.Sort(c.Unconfirmed)
	c.Done = len(c.Unconfirmed) == 0
	return c
}

func (a blockAPI) checkSubscriber(r *http.Request) (int, any, error) {
	var asked api.SubscriberCheck
	if err := api.ReadBody(r, &asked); err != nil {
		return 0, nil, err
	}
	if asked.Name == "" || len(asked.Name) > maxSubject || asked.Link == "" {
		return 0, nil, api.BadRequest("give the name and the link of a subscriber")
	}
	ctx, cancel, err := waitFor(r.Context(), cmp.Or(asked.Wait, new(api.Seconds(blockWait))))
	if err != nil {
		return 0, nil, err
	}
	defer cancel()
	out := a.confirmation(a.AwaitSubscriber(ctx, asked.Name, asked.Link, asked.Suspended))
	return appliedStatus(out.Done), out, nil
}
