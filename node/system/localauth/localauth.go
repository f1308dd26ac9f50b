// Package localauth lets commands prove to a node that root or the node's own user runs them, which no proxy can do for its
// visitors. Each node hands out a random pass on a Unix socket that is named after its admin listener.
//
// It promises that only those two users receive a credential, and that a credential is worth nothing at another listener or after
// the node has stopped. The socket has an abstract name: it needs no directory, and ends with its process.
package localauth

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"io"
	"net"
	"net/netip"
	"net/url"
	"os"
	"regexp"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

const (
	timeout       = 2 * time.Second        // for a node that hangs
	pause         = 100 * time.Millisecond // after Accept has failed, as when no more files may be opened
	maxCredential = 64
)

// socketOf returns the name of the socket for a listener. Like loopback, it belongs to a network namespace.
func socketOf(listener netip.AddrPort) string {
	if listener.Addr().IsUnspecified() {
		listener = netip.AddrPortFrom(netip.IPv6Unspecified(), listener.Port())
	}
	return "@weir/admin/" + listener.String()
}

// An Issuer hands out the credential of one admin listener.
type Issuer struct {
	socket     *net.UnixListener
	credential string
	user       int // who receives it, beside root
}

// Listen opens the socket for the listener at an address.
func Listen(address string) (*Issuer, error) {
	listener, err := netip.ParseAddrPort(address)
	if err != nil {
		return nil, err
	}
	socket, err := net.ListenUnix("unix", &net.UnixAddr{Net: "unix", Name: socketOf(listener)})
	if err != nil {
		return nil, err
	}
	return &Issuer{socket: socket, credential: rand.Text(), user: os.Geteuid()}, nil
}

// Credential returns what is handed out.
func (i *Issuer) Credential() string { return i.credential }

// Run hands out the credential until ctx is done, and closes the socket then.
func (i *Issuer) Run(ctx context.Context) error {
	defer context.AfterFunc(ctx, func() { _ = i.Close() })()
	handOut(i.socket, i.user, func(to io.Writer) error {
		_, err := io.WriteString(to, i.credential)
		return err
	})
	return nil
}

// handOut writes a short text to each connection of root or of one user, until the socket is closed.
func handOut(socket *net.UnixListener, user int, write func(io.Writer) error) {
	for {
		conn, err := socket.AcceptUnix()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			time.Sleep(pause)
			continue
		}
		if peer, err := peerOf(conn); err == nil && serves(peer, user) {
			_ = write(conn) // it fits into the buffer, and fails only if the command has gone
		}
		_ = conn.Close()
	}
}

func serves(peer, user int) bool { return peer == 0 || peer == user }

// Close frees the socket's name. It may be called again.
func (i *Issuer) Close() error {
	if err := i.socket.Close(); !errors.Is(err, net.ErrClosed) {
		return err
	}
	return nil
}

var wellFormed = regexp.MustCompile(`^[A-Z2-7]+$`)

// For returns the credential of the node at a URL, if it hands one out to this user, and the URL to send that to.
func For(admin string) (to, handedOut string) {
	u, err := url.Parse(admin)
	if err != nil {
		return admin, ""
	}
	host := strings.Replace(strings.ToLower(u.Host), "localhost:", "127.0.0.1:", 1)
	address, err := netip.ParseAddrPort(host)
	if err != nil {
		return admin, ""
	}
	handedOut = Fetch(address)
	if handedOut == "" || u.Scheme != "http" { // a certificate vouches for its name
		return admin, handedOut
	}
	u.Host = host // localhost may also lead to another program, at ::1
	return u.String(), handedOut
}

// Fetch returns the credential of the node that listens at an address of loopback; "": there is none for this user.
// Any user can take the name of a socket that is free, but learns nothing by it: a command sends nothing there.
func Fetch(address netip.AddrPort) string {
	if !address.Addr().IsLoopback() {
		return ""
	}
	if credential := read(socketOf(address)); credential != "" {
		return credential
	}
	return read(socketOf(netip.AddrPortFrom(netip.IPv6Unspecified(), address.Port())))
}

// read returns the credential that a socket hands out. It reports no error, since the node's refusal says what helps.
func read(socket string) string {
	conn, err := net.DialTimeout("unix", socket, timeout)
	if err != nil {
		return ""
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(timeout))
	text, err := io.ReadAll(io.LimitReader(conn, maxCredential))
	if err != nil || !wellFormed.Match(text) {
		return ""
	}
	return string(text)
}

// peerOf returns the user at the other end of a connection, by the kernel's word.
func peerOf(conn *net.UnixConn) (user int, err error) {
	peer, err := credentialsOf(conn)
	if err != nil {
		return 0, err
	}
	return int(peer.Uid), nil
}

func credentialsOf(conn *net.UnixConn) (peer *unix.Ucred, _ error) {
	raw, err := conn.SyscallConn()
	if err != nil {
		return nil, err
	}
	var refused error
	err = raw.Control(func(fd uintptr) { peer, refused = unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED) })
	return peer, cmp.Or(err, refused)
}
