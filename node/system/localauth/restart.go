package localauth

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"net/url"
	"os"
	"strings"
	"time"
)

// restartRequest is what a command sends, so that a program which only probes the socket restarts nothing.
const restartRequest = "restart\n"

// forceRequest follows restartRequest in the same write. COMPAT(1.2): such a node does not read it.
const forceRequest = "force\n"

// A Request asks for a restart.
type Request struct {
	Conn  *net.UnixConn // for the reply
	Force bool          // also if a disk cannot carry it
}

func restartSocketOf(listener netip.AddrPort) string { return socketOf(listener) + "/restart" }

// Restarts receives the requests of root and of the node's user for a restart. They could also send it a signal, but
// that brings no reply.
type Restarts struct{ socket *net.UnixListener }

// ListenForRestarts opens the socket for the node whose admin listener has an address.
func ListenForRestarts(address string) (*Restarts, error) {
	listener, err := netip.ParseAddrPort(address)
	if err != nil {
		return nil, err
	}
	socket, err := net.ListenUnix("unix", &net.UnixAddr{Net: "unix", Name: restartSocketOf(listener)})
	if err != nil {
		return nil, err
	}
	return &Restarts{socket}, nil
}

// Next returns the next request. It returns nil after Close.
func (r *Restarts) Next() *Request {
	for {
		conn, err := r.socket.AcceptUnix()
		switch {
		case errors.Is(err, net.ErrClosed):
			return nil
		case err != nil:
			time.Sleep(pause)
		default:
			if request := readRequest(conn); request != nil {
				return request
			}
			_ = conn.Close()
		}
	}
}

// readRequest returns nil unless a user who may do so asks for a restart.
func readRequest(conn *net.UnixConn) *Request {
	if user, err := peerOf(conn); err != nil || user != 0 && user != os.Geteuid() {
		_, _ = io.WriteString(conn, "only root and the node's own user may restart it: use sudo\n") // it fits into the buffer
		return nil
	}
	_ = conn.SetReadDeadline(time.Now().Add(timeout))
	said := make([]byte, len(restartRequest+forceRequest))
	n, _ := io.ReadAtLeast(conn, said, len(restartRequest)) // less is no request
	rest, ok := strings.CutPrefix(string(said[:n]), restartRequest)
	if !ok {
		return nil
	}
	return &Request{Conn: conn, Force: rest == forceRequest}
}

// Close frees the socket's name.
func (r *Restarts) Close() error { return r.socket.Close() }

// RequestRestart asks the node of this machine whose admin listener has a URL to restart. It returns the connection on
// which the reply comes, or nil if there is no such node. Any user can take the name of the socket while it is free, and
// claim a restart. So listens has to say that the socket's user has the admin listener too.
func RequestRestart(admin string, force bool, listens func(address string, user int) bool) (net.Conn, error) {
	conn, address := dialRestarts(admin)
	if conn == nil {
		return nil, nil
	}
	user, err := peerOf(conn)
	if err == nil && !listens(address.String(), user) {
		err = fmt.Errorf("the user with ID %d has its socket for restarts, but not its port: send the node SIGUSR2 instead", user)
	}
	if err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	request := restartRequest
	if force {
		request += forceRequest
	}
	_, _ = io.WriteString(conn, request) // a node that has hung up has said why
	return conn, nil
}

// dialRestarts returns nil if there is no socket for the admin listener at a URL.
func dialRestarts(admin string) (_ *net.UnixConn, address netip.AddrPort) {
	u, err := url.Parse(admin)
	if err != nil {
		return nil, address
	}
	address, err = netip.ParseAddrPort(strings.Replace(strings.ToLower(u.Host), "localhost:", "127.0.0.1:", 1))
	if err != nil {
		return nil, address
	}
	conn, err := net.DialTimeout("unix", restartSocketOf(address), timeout)
	if err != nil && address.Addr().IsLoopback() {
		conn, err = net.DialTimeout("unix", restartSocketOf(netip.AddrPortFrom(netip.IPv6Unspecified(), address.Port())), timeout)
	}
	if err != nil {
		return nil, address
	}
	return conn.(*net.UnixConn), address
}
