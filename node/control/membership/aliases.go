package membership

import (
	"context"
	"net"
	"sync"
	"time"

	"weir/internal/transport/dns"
	"weir/internal/transport/tunnel"
)

// aliases finds joined machines behind other names than the roster has. A machine's own file may name an origin by DNS, or
// by its address in another network.
type aliases struct {
	mu    sync.Mutex // guards known, and the fields of its values
	known map[serviceAt]*alias
}

type alias struct {
	key   string // of the machine that has responded there last; "": none has
	tried time.Time
	first chan struct{} // closed when the first try is over
}

const (
	// aliasEvery is how often an address is tried again, since a name may move to another machine.
	aliasEvery = 5 * time.Second
	// aliasWithin is how long one try takes at most. Only the first delays a request.
	aliasWithin = time.Second
	maxAliases  = 1024
)

// find returns the machine that offers a service at an address; zero: none does, as far as is known. It tries only
// addresses with a port that some machine has for the service.
func (a *aliases) find(ctx context.Context, r *routes, at serviceAt) machine {
	host, _, _ := net.SplitHostPort(at.address)
	tunnelPort, possible := r.tunnelPorts[servicePort{at.service, portOf(at.address)}]
	if !possible {
		return machine{}
	}
	found := a.refresh(at, location{Address: host}.at(tunnelPort))
	select {
	case <-found.first:
	case <-ctx.Done():
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	return r.byKey[found.key]
}

// refresh returns the alias of an address, and tries the port for tunnels beside it when that is due.
func (a *aliases) refresh(at serviceAt, tunnelAddress string) *alias {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.known == nil || len(a.known) >= maxAliases {
		a.known = map[serviceAt]*alias{}
	}
	found, isKnown := a.known[at]
	if !isKnown {
		found = &alias{first: make(chan struct{})}
		a.known[at] = found
	}
	if time.Since(found.tried) < aliasEvery {
		return found
	}
	found.tried = time.Now()
	go func() { // it ends within aliasWithin
		key := identify(tunnelAddress, at.service)
		a.mu.Lock()
		defer a.mu.Unlock()
		if key != "" { // a machine that is down is still the one
			found.key = key
		}
		if !isKnown {
			close(found.first)
		}
	}()
	return found
}

func identify(address string, s tunnel.Service) (key string) {
	ctx, cancel := context.WithTimeout(context.Background(), aliasWithin)
	defer cancel()
	socket, err := dns.Dial(aliasWithin)(ctx, "tcp", address)
	if err != nil { // as it is for a node that was set up by hand
		return ""
	}
	return tunnel.Identify(ctx, socket, s)
}
