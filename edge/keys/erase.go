package keys

import (
	"context"
	"encoding/json"
	"time"

	"weir/edge/cluster"
	"weir/internal/base/backoff"
	"weir/internal/base/loop"
	"weir/token"
)

const (
	eraseEvery = 3 * time.Second
	eraseDuty  = 100 // as maxDuty, for work that also an idle edge does
)

// ErasureOptions configures [Revocations.EraseNames].
type ErasureOptions struct {
	IsRemoved func(name string) bool  // nil: the edge has no subscribers
	Cluster   func() *cluster.Cluster // returns nil while the edge is alone
}

// EraseNames takes removed subscribers out of the revocations, their file and the cluster's ledger, until ctx is done.
// All stay in force, since a token's subject may be the same.
func (r *Revocations) EraseNames(ctx context.Context, o ErasureOptions) error {
	for pause := eraseEvery; backoff.Sleep(ctx, loop.ToBeat(pause)); {
		began := time.Now()
		if o.IsRemoved != nil {
			r.erase(o.IsRemoved)
		}
		if c := o.Cluster(); c != nil {
			c.Revise(func(record cluster.Record) []byte { return r.erasedPayload(record, o.IsRemoved) })
		}
		pause = max(eraseEvery, (eraseDuty * time.Since(began)).Round(time.Second))
	}
	return nil
}

// erase leaves the file to sync, which compacts it.
func (r *Revocations) erase(isRemoved func(name string) bool) {
	for _, x := range r.kept() {
		if name := x.Subject(); name != "" && isRemoved(name) && r.add(x.Erased()) {
			r.LostRecords() // so the edges compare theirs: one that has just joined does not know of the removal
		}
	}
}

// erasedPayload returns nil for a record that stays as it is. The ledger may have blocks that the set has forgotten.
func (r *Revocations) erasedPayload(record cluster.Record, isRemoved func(name string) bool) []byte {
	var x token.Revocation
	if record.Kind != RevocationRecord || json.Unmarshal(record.Payload, &x) != nil || x.Subject() == "" {
		return nil
	}
	if !r.Set.HasErased(&x) && (isRemoved == nil || !isRemoved(x.Subject())) {
		return nil
	}
	payload, _ := json.Marshal(x.Erased()) // it was JSON before
	return payload
}
