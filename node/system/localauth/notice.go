package localauth

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// A Notice is what a process tells commands when its disk cannot. It has no secret.
type Notice struct {
	URL       string `json:"url"` // of the admin listener
	TokenFile string `json:"token_file,omitempty"`
	Config    string `json:"config,omitempty"`
	Fault     string `json:"fault,omitempty"` // of a disk that the node needs; "": none has one
	Waits     bool   `json:"waits,omitempty"` // no node serves, because of Fault
}

const maxNotice = 16 << 10

func noticeSocketOf(subject string) string {
	return fmt.Sprintf("@weir/notice/%.16x", sha256.Sum256([]byte(subject)))
}

// Post hands out what current returns to root and to this user, until stop is called. The subject is what commands know
// of the node: its state directory, or the URL of its admin listener.
func Post(subject string, current func() Notice) (stop func(), _ error) {
	socket, err := net.ListenUnix("unix", &net.UnixAddr{Net: "unix", Name: noticeSocketOf(subject)})
	if err != nil {
		return nil, err
	}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		handOut(socket, os.Geteuid(), func(to io.Writer) error { return json.NewEncoder(to).Encode(current()) })
	}()
	return func() {
		_ = socket.Close() // it fails only if it is closed
		<-ended
	}, nil
}

// ReadNotice returns the notice on a subject, and who has posted it. Any user can do that, so the caller has to judge
// them. The error is [os.ErrNotExist] if there is none for this user.
func ReadNotice(subject string) (n Notice, by *unix.Ucred, _ error) {
	conn, err := net.DialTimeout("unix", noticeSocketOf(subject), timeout)
	if err != nil {
		return n, nil, os.ErrNotExist
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(timeout))
	by, err = credentialsOf(conn.(*net.UnixConn))
	if err == nil {
		err = json.NewDecoder(io.LimitReader(conn, maxNotice)).Decode(&n)
	}
	if errors.Is(err, io.EOF) || err == nil && by.Pid == 0 { // another container on the same network has its own directories
		err = os.ErrNotExist
	}
	return n, by, err
}
