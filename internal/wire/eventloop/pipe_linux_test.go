//go:build !portable

package eventloop

import (
	"bytes"
	"io"
	"net"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// What one viewer's socket does not take must not reach the next viewer.
func TestAPipeKeepsNothingForTheNextSocket(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	var p pipe
	if p.open(); !p.works {
		t.Skip("this system has no such pipes")
	}
	defer p.close()
	f := func(fill byte, backlog int, wantRefused bool) {
		t.Helper()
		client, err := net.Dial("tcp", ln.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		c, err := ln.Accept()
		if err != nil {
			t.Fatal(err)
		}
		s, err := adopt(c, func(int) bool { return false })
		if err != nil {
			t.Fatal(err)
		}
		if s.room() < mostPiped {
			s.close()
			t.Skip("sockets are small here")
		}
		_ = unix.SetsockoptInt(int(s), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, backlog)
		body := bytes.Repeat([]byte{fill}, mostPiped)
		sent, refused := p.transmit(s, body)
		s.close()
		if !p.works {
			t.Skip("this system refuses vmsplice")
		}
		_ = client.SetReadDeadline(time.Now().Add(10 * time.Second))
		got, err := io.ReadAll(client)
		if err != nil || sent == 0 || refused != wantRefused || !bytes.Equal(got, body[:sent]) {
			t.Errorf("sent %d, refused %v; %d bytes came, %d of them right, %v", sent, refused, len(got), bytes.Count(got, body[:1]), err)
		}
	}
	f(1, 1024, true)
	f(2, 1<<30, false)
}
