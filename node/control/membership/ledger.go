package membership

import (
	"context"
	"log/slog"
	"net/http"
	"time"

	"weir/internal/protocol/api"
	"weir/node/control/secrets"
)

// ledgerPath is where a machine and an origin tell each other which secrets were replaced. The machine's own key admits
// it, so this also works after the grace period of the secrets that it has.
const ledgerPath = "/v1/secrets"

// maxLedger bounds such a request, in bytes.
const maxLedger = 32 << 20

// A Ledger knows which secrets were replaced. [secrets.Keeper] describes the methods.
type Ledger interface {
	Digest() string
	Exchange(context.Context, secrets.Message) secrets.Response
	Reconcile(context.Context, secrets.Neighbour) error
	Withdraw(ctx context.Context, kind string) error
	ReplacedAfter(kind string, t time.Time) bool
	HasFormer(kind string) bool
	InUse(kind, text string) string
	IsSuccessor(kind, text string) bool
}

// needsLedger reports whether a machine of a role has secrets that can be replaced.
func needsLedger(role string) bool { return role != api.PartEncoder }

// Rotation follows the secrets that were replaced, and replaces those that a removed machine has.
type Rotation struct {
	faults   *faults
	store    *store
	registry *registry // nil: the machine is no origin
	origin   *Origin
	dir      string
	ledger   Ledger
	log      *slog.Logger
}

func (ro *Rotation) exchangeLedger(ctx context.Context, _ string, theirs secrets.Message) (none secrets.Response, _ error) {
	if ro.ledger == nil {
		return none, api.Errorf(http.StatusNotFound, reasonUnknown, "this origin has no secrets that can be replaced")
	}
	theirs.Hops = 0 // each machine asks for itself
	return ro.ledger.Exchange(ctx, theirs), nil
}

// followLedger catches up with the origin that has responded last, whose ledger has a digest.
func (ro *Rotation) followLedger(ctx context.Context, c *client, digest string) error {
	if digest == "" || ro.ledger == nil || digest == ro.ledger.Digest() {
		return nil
	}
	return ro.ledger.Reconcile(ctx, func(ctx context.Context, ours secrets.Message, response *secrets.Response) error {
		return c.callOne(ctx, c.last, ledgerPath, ours, response)
	})
}
