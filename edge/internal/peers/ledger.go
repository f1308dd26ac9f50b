package peers

import (
	"context"
	"errors"
	"strconv"

	"weir/edge/internal/request"
	"weir/internal/transport/web"
)

// A Ledger replicates purges between the edges of a cluster, so that none is missed. Package
// edge/cluster implements it. A purge counts as received before it is applied to the cache, and as applied
// after that.
type Ledger interface {
	// Heard returns the version of all purges that this edge has received; 0: none.
	Heard() uint64
	// Applied reports whether all purges of version heard, as returned by Heard on a peer, are applied
	// here. It may also return false if that is unknown.
	Applied(heard uint64) bool
	// Catch sends the named peer all purges that it lacks, and returns when the peer has applied them.
	Catch(ctx context.Context, peer string) error
	// Exchange handles the request that Catch sends.
	Exchange(ctx context.Context, req *web.Request) (*web.Response, error)
}

// LedgerPath is the path on the peer listener to which [Ledger] requests are posted.
const LedgerPath = "/-/ledger"

const ReasonPurges = "purges"

// errMissedPurges says that a peer may still have purged objects in its cache, and could not be sent the
// purges.
var errMissedPurges = errors.New("the peer has missed a purge")

// PurgeKey returns the key by which the URL with that path and query is purged: one object if there is a
// query, else the objects with any query. All spellings of a path that a server may treat as equal have
// the same key.
func PurgeKey(path, query string) string { return request.Key(web.WidePath(path), query) }

// withPurgeVersion adds to a request for a peer which purges it must have applied before it may answer.
// Purges count as received before they are applied here: so a fetch that begins after a purge never gets a
// response from before it.
func (p *Stage) withPurgeVersion(req *web.Request) *web.Request {
	if p.opts.Ledger == nil {
		return req
	}
	heard := p.opts.Ledger.Heard()
	if heard == 0 {
		return req
	}
	req = req.Clone()
	req.Header.Set(request.PurgesField, strconv.FormatUint(heard, 16))
	return req
}

// missesPurges reports whether a peer has refused a request because it has not applied the purges that it names.
func missesPurges(resp *web.Response) bool {
	return resp.Get(request.NodeField) != "" && resp.Get(request.RefusedField) == ReasonPurges
}
