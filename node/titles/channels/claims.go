package channels

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"time"

	"weir/encoder"
	"weir/internal/base/faultlog"
	"weir/internal/storage/records"
)

const (
	// claimKind is that of the leases in which the nodes of a fleet say which connections they have, under ACCOUNT/NODE.
	claimKind = "connections"
	// claimLasts is how long the connections of a node that has died still count.
	claimLasts  = 5 * time.Second
	claimWithin = time.Second
)

// fleetClaims exchanges claims through the fleet's database.
type fleetClaims struct {
	leases  records.Leases
	node    string
	log     *slog.Logger
	faults  faultlog.Log
	written sync.Map // a writtenClaim by account
}

type writtenClaim struct {
	note []byte
	at   time.Time
}

// FleetClaims returns the [encoder.Claims] of a node. While the database is away, it counts only its own connections.
func FleetClaims(leases records.Leases, node string, log *slog.Logger) encoder.Claims {
	f := &fleetClaims{leases: leases, node: node, log: log}
	return func(account string, own encoder.Claim) []encoder.Claim {
		ctx, cancel := context.WithTimeout(context.Background(), claimWithin)
		defer cancel()
		others, err := f.exchange(ctx, account, own)
		if err != nil {
			f.faults.Any("claims").Warn(f.log, "connections of other nodes to a provider cannot be counted", "error", err)
		}
		return others
	}
}

func (f *fleetClaims) exchange(ctx context.Context, account string, own encoder.Claim) (others []encoder.Claim, err error) {
	key := account + "/" + f.node
	if err := f.write(ctx, key, own); err != nil {
		return nil, err
	}
	all, err := f.leases.Leases(ctx, claimKind)
	for _, l := range all {
		if l.For <= 0 || l.Key == key || !strings.HasPrefix(l.Key, account+"/") {
			continue
		}
		var c encoder.Claim
		if err := json.Unmarshal(l.Note, &c); err != nil {
			return nil, fmt.Errorf("read the claim %s: %w", l.Key, err)
		}
		others = append(others, c)
	}
	return others, err
}

// write stores a claim if it has changed, or is due for renewal.
func (f *fleetClaims) write(ctx context.Context, key string, own encoder.Claim) error {
	note, err := json.Marshal(own)
	if err != nil {
		return err
	}
	stored, _ := f.written.LoadAndDelete(key)
	last, _ := stored.(writtenClaim)
	switch isSame := bytes.Equal(last.note, note); {
	case len(own.Held)+len(own.Wants) == 0 && !isSame:
		err = f.leases.Drop(ctx, claimKind, key, f.node)
	case len(own.Held)+len(own.Wants) > 0 && (!isSame || time.Since(last.at) > claimLasts/4):
		last.at = time.Now()
		_, err = f.leases.Hold(ctx, records.Lease{Kind: claimKind, Key: key, Holder: f.node, Note: note, For: claimLasts})
	}
	if err == nil {
		f.written.Store(key, writtenClaim{note, last.at})
	}
	return err
}
