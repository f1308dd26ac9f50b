package membership

import (
	"context"
	"net/http"
	"time"

	"weir/internal/protocol/api"
	"weir/node/secrets"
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
	Replace(ctx context.Context, kind string, req api.SecretRequest) (api.Secrets, error)
	ReplacedAfter(kind string, t time.Time) bool
	InUse(kind, text string) string
	IsSuccessor(kind, text string) bool
}

// needsLedger reports whether a machine of a role has secrets that can be replaced.
func needsLedger(role string) bool { return role != api.PartEncoder }

func (m *Member) exchangeLedger(ctx context.Context, _ string, theirs secrets.Message) (none secrets.Response, _ error) {
	if m.o.Ledger == nil {
		return none, api.Errorf(http.StatusNotFound, reasonUnknown, "this origin has no secrets that can be replaced")
	}
	theirs.Hops = 0 // each machine asks for itself
	return m.o.Ledger.Exchange(ctx, theirs), nil
}

// followLedger catches up with the origin that has responded last, whose ledger has a digest.
func (m *Member) followLedger(ctx context.Context, c *client, digest string) error {
	if digest == "" || m.o.Ledger == nil || digest == m.o.Ledger.Digest() {
		return nil
	}
	return m.o.Ledger.Reconcile(ctx, func(ctx context.Context, ours secrets.Message, response *secrets.Response) error {
		return c.callOne(ctx, c.last, ledgerPath, ours, response)
	})
}
