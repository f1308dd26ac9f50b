package membership

import (
	"net/http"
	"slices"

	"weir/internal/protocol/api"
	"weir/internal/transport/tunnel"
)

// The services that a machine offers to the others through its tunnel.
const (
	Media  tunnel.Service = "weir/origin" // as on origin.listen
	Ingest tunnel.Service = "weir/ingest" // as on ingest.listen
	Pair   tunnel.Service = "weir/pair"   // as on peer.listen
	Nodes  tunnel.Service = "weir/fleet"  // as on fleet.listen
	Peers  tunnel.Service = "weir/peers"  // as on cluster.peers
)

// callers returns the roles that may call a service, or a path of an origin's listener for membership. Only the steps of
// a join are open to machines that are not listed, and those need an invitation.
func callers[Operation ~string](o Operation) []string {
	switch string(o) {
	case string(Media), string(Peers), ledgerPath:
		return []string{api.PartOrigin, api.PartEdge}
	case string(Ingest):
		return []string{api.PartEncoder}
	case string(Nodes):
		return []string{api.PartOrigin, api.PartEncoder}
	case string(Pair), adminTokenPath:
		return []string{api.PartOrigin}
	case followPath, removePath, identityPath, operatorsPath, passwordPath:
		return []string{api.PartOrigin, api.PartEdge, api.PartEncoder}
	}
	return nil
}

var (
	errStranger = api.Errorf(http.StatusForbidden, reasonUnknown, "the service does not list this machine: stop it, and run weir join with a valid invitation")
	errRemoved  = api.Errorf(http.StatusGone, reasonRemoved, "this machine was removed from the service")
	errSelf     = api.Errorf(http.StatusConflict, reasonSelf, "the sender has this machine's own key, so it is a copy of it")
)

// authorize returns why a machine may not call an operation. The zero machine is one that is not listed.
func authorize[Operation ~string](caller machine, o Operation) error {
	switch {
	case caller.Key == "":
		return errStranger
	case caller.State == api.MachineLeft:
		return errRemoved
	case !slices.Contains(callers(o), caller.Role):
		return api.Errorf(http.StatusForbidden, reasonRole, "an %s may not call %s", caller.Role, o)
	}
	return nil
}

// portFor returns the port on which a machine offers a service without a tunnel; 0: it does not offer it.
func (m machine) portFor(s tunnel.Service) int {
	switch s {
	case Media:
		return m.Ports.Origin
	case Ingest:
		return m.Ports.Ingest
	case Pair:
		return m.Ports.Pair
	case Nodes:
		return m.Ports.Fleet
	case Peers:
		return m.Ports.Peers
	}
	return 0
}
