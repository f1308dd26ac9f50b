package cluster

import (
	"weir/edge/cluster/auth"
	"weir/edge/cluster/ledger"
	"weir/edge/cluster/memnet"
	"weir/internal/transport/web"
)

// Deprecated: use [memnet.Network].
type Network = memnet.Network

// Deprecated: use [ledger.Letter].
func Letter(path string, body []byte) *web.Request { return ledger.Letter(path, body) }

// Deprecated: use [ledger.ReadLetter].
func ReadLetter(req *web.Request, most int64) ([]byte, error) { return ledger.ReadLetter(req, most) }

// Deprecated: use [auth.Header].
const Header = auth.Header

// Errors of [Cluster.Verify].
var (
	// Deprecated: use [auth.ErrUnsigned].
	ErrUnsigned = auth.ErrUnsigned
	// Deprecated: use [auth.ErrBadProof].
	ErrBadProof = auth.ErrBadProof
	// Deprecated: use [auth.ErrStale].
	ErrStale = auth.ErrStale
	// Deprecated: use [auth.ErrReplayed].
	ErrReplayed = auth.ErrReplayed
	// Deprecated: use [auth.ErrMisdirected].
	ErrMisdirected = auth.ErrMisdirected
)
