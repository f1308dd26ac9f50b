package secrets

import (
	"context"
	"maps"
	"slices"
	"time"

	"weir/internal/protocol/api"
)

// A Recorded is a secret that the origins share in their records, and of which they keep each generation. It needs no ledger.
type Recorded interface {
	// Generations returns them, the one in use first. There are none before its first use.
	Generations() []Generation
	// Renew adds a generation. With ofEdges it differs from the last one only in what edges have.
	Renew(ctx context.Context, ofEdges bool) error
}

// A Generation names one value of a [Recorded].
type Generation struct {
	ID   string
	Made time.Time // zero: it is not known
}

func (k *Keeper) describeRecorded() (all []api.Secret) {
	for _, name := range slices.Sorted(maps.Keys(k.o.Recorded)) {
		if generations := k.o.Recorded[name].Generations(); len(generations) > 0 {
			all = append(all, api.Secret{Name: name, ID: generations[0].ID})
		}
	}
	return all
}

func (k *Keeper) renew(ctx context.Context, r Recorded) (api.Secrets, error) {
	if err := r.Renew(ctx, false); err != nil {
		return api.Secrets{}, err
	}
	return api.Secrets{Nodes: []api.NodeSecrets{k.report()}}, nil
}

// Withdraw ends a secret that a removed edge has, as soon as the nodes can change over. A node that is away gets the new one
// when it returns.
func (k *Keeper) Withdraw(ctx context.Context, kind string) error {
	if r := k.o.Recorded[kind]; r != nil {
		return r.Renew(ctx, true)
	}
	_, err := k.Replace(ctx, kind, api.SecretRequest{Grace: new(api.Seconds(0)), Force: true})
	return err
}
