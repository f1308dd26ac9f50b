package rehearsal

import (
	"bytes"
	"context"
	"encoding/csv"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/bench"
	"weir/bench/load/swarm"
	"weir/internal/protocol/api"
	"weir/internal/protocol/subscriber"
)

const (
	// importRows is how many subscribers one import adds. A billing system's import waits for no more than that.
	importRows = 20_000
	// maxNumbers is how many numbers a rehearsal tries.
	maxNumbers = 1000
	// maxSkew is by how much this machine's clock may differ from the origin's without a correction.
	maxSkew = time.Minute
)

// A head is the first subscriber of a rehearsal. They may watch everything, and so learn the IDs of all channels.
type head struct {
	login   swarm.Subscriber
	expiry  string    // by the origin's clock
	expires time.Time // by this machine's
}

// claim adds the head, with the first number that nobody uses.
func (r *Rehearsal) claim(ctx context.Context, lasts time.Duration) (h head, _ error) {
	h.expires = time.Now().Add(lasts)
	h.expiry = h.expires.UTC().Format(time.RFC3339)
	// Machines that start together try different numbers, since two origins of a pair could both give the same one.
	for i := range maxNumbers {
		name := headName(r.o.Share.Index + i*r.o.Share.Of)
		isUsed, err := hasNames(ctx, r.o.Admin, name+"-")
		if err != nil {
			return h, err
		} else if isUsed {
			continue
		}
		req := api.SubscriberRequest{Version: "new", Packages: &[]string{allPackage}, Expires: &h.expiry, Note: new(headNote(r.run))}
		made, err := r.o.Admin.Subscriber(context.WithoutCancel(ctx), http.MethodPut, name, req) // or Close could overtake it
		refusal, isRefusal := errors.AsType[*api.Error](err)
		r.claimed = !isRefusal || refusal.Status >= http.StatusInternalServerError
		if isRefusal && (refusal.Reason == "exists" || refusal.Reason == "changed") {
			continue
		} else if err != nil {
			return h, fmt.Errorf("add a test subscriber: %w", err)
		}
		h.login = swarm.Subscriber{Name: name, Password: made.Password}
		if time.Since(made.Created).Abs() > maxSkew {
			h.expiry = made.Created.Add(lasts).UTC().Format(time.RFC3339)
			_, err = r.o.Admin.Subscriber(ctx, http.MethodPatch, name, api.SubscriberRequest{Expires: &h.expiry})
		}
		return h, err
	}
	return h, fmt.Errorf("%d names that start with %s are taken: weir bench viewers --clean lists the rehearsals", maxNumbers, namePrefix)
}

// hasNames reports whether the name of any subscriber has a prefix.
func hasNames(ctx context.Context, admin *api.Client, prefix string) (bool, error) {
	s, err := firstAfter(ctx, admin, prefix)
	return s != nil && strings.HasPrefix(subscriber.Fold(s.Name), prefix), err
}

// firstAfter returns the subscriber whose name follows a text, or nil.
func firstAfter(ctx context.Context, admin *api.Client, after string) (*api.Subscriber, error) {
	page, err := admin.Subscribers(ctx, url.Values{"after": {after}, "limit": {"1"}})
	if err != nil || len(page.Subscribers) == 0 {
		return nil, err
	}
	return &page.Subscribers[0], nil
}

// add imports the viewers' subscribers in the order of their names, so an edge that has the last one has all.
func (r *Rehearsal) add(ctx context.Context, h head, mixes []mix, othersOf func(mix) []bench.Channel) ([]swarm.Subscriber, error) {
	all := make([]swarm.Subscriber, r.o.Share.Subscribers(r.o.Plan))
	rows := make([][]string, len(all))
	for n := range all {
		m := mixes[(n*r.o.Share.Of+r.o.Share.Index-1)%len(mixes)]
		all[n] = swarm.Subscriber{Name: viewerName(h.login.Name, n), Password: subscriber.NewPassword(), Others: othersOf(m)}
		rows[n] = []string{all[n].Name, all[n].Password, m.packages, strconv.Itoa(m.streams), h.expiry, viewerNote(r.run)}
	}
	added := 0
	for part := range slices.Chunk(rows, importRows) {
		r.o.Say(fmt.Sprintf("adding the test subscribers of %s: %d of %d", h.login.Name, added+len(part), len(all)))
		if err := importNew(ctx, r.o.Admin, part); err != nil {
			return nil, fmt.Errorf("add the test subscribers: %w", err)
		}
		added += len(part)
	}
	return all, nil
}

// importNew adds subscribers, and has the origin refuse the names that are taken.
func importNew(ctx context.Context, admin *api.Client, rows [][]string) error {
	var file bytes.Buffer
	header := []string{"name", "plain_password", "packages", "streams", "expires", "note"}
	_ = csv.NewWriter(&file).WriteAll(append([][]string{header}, rows...)) // it writes to memory
	result, err := admin.ImportSubscribers(ctx, &file, url.Values{"only_new": {"true"}})
	if err == nil && result.Added != len(rows) {
		return errors.New("something else has just added some of their names")
	}
	return err
}
