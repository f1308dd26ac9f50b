package records

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"sync"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/base/loop"
)

// An abstract name does not reach beyond its network namespace, so a backup in another container needs a socket in the
// store. That exists only while a client knocks, because tools that copy a directory stumble over sockets.
//
// Both sides signal by shared locks on bytes of the file's directory. Those need no right to write, and end with their process.

// SocketSuffix ends the name of the socket beside a file that [Copy] or [CopyTable] is about to read from another container.
const SocketSuffix = ".socket"

const (
	listenEvery = time.Second // for a knock
	knockEvery  = 50 * time.Millisecond
)

// A signalDir is the directory of a file, as the server of its copies or a client has opened it.
type signalDir struct {
	dir    *os.File
	socket string

	served, knocked int64 // the bytes that the server and its clients lock
}

func openSignalDir(file string) (*signalDir, error) {
	dir, err := os.Open(filepath.Dir(file))
	if err != nil {
		return nil, err
	}
	sum := sha256.Sum256([]byte(filepath.Base(file)))
	at := int64(binary.BigEndian.Uint32(sum[:])>>2) * 2
	// The path of a socket has at most 107 bytes, and that of the store may be longer.
	socket := fmt.Sprintf("/proc/self/fd/%d/%s%s", dir.Fd(), filepath.Base(file), SocketSuffix)
	return &signalDir{dir: dir, socket: socket, served: at, knocked: at + 1}, nil
}

// knock connects to the server of a file by way of its directory. It returns nil if there is none, or none opens.
func knock(ctx context.Context, file string) *net.UnixConn {
	d, err := openSignalDir(file)
	if err != nil {
		return nil
	}
	defer d.dir.Close()
	if lockByte(d.dir, d.knocked) != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, greetWithin)
	defer cancel()
	for isByteLocked(d.dir, d.served) && backoff.Sleep(ctx, knockEvery) {
		if conn, err := net.DialUnix("unix", nil, &net.UnixAddr{Net: "unix", Name: d.socket}); err == nil {
			return conn
		}
	}
	return nil
}

// answerKnocks has accept serve a socket beside a file while clients knock, until ctx is done. Accept returns when the
// socket is closed.
func (s copyServer) answerKnocks(ctx context.Context, accept func(*net.UnixListener)) error {
	d, err := openSignalDir(s.file)
	if err != nil {
		return err
	}
	defer d.dir.Close()
	if info, err := os.Lstat(d.socket); err == nil && info.Mode().Type() == fs.ModeSocket {
		_ = os.Remove(d.socket) // an origin was killed while it was open; if it stays, listening says so
	}
	if err := lockByte(d.dir, d.served); err != nil {
		return err
	}
	for range loop.OnBeat(ctx, listenEvery) {
		if !isByteLocked(d.dir, d.knocked) {
			continue
		}
		socket, err := net.ListenUnix("unix", &net.UnixAddr{Net: "unix", Name: d.socket})
		if err != nil {
			s.log.Warn("weir backup in another container has to read this file between its changes, and may fail while there are many", "file", s.file, "error", err)
			backoff.Sleep(ctx, greetWithin) // by then that client has given up
			continue
		}
		var accepting sync.WaitGroup
		accepting.Go(func() { accept(socket) })
		for range loop.Every(ctx, listenEvery) {
			if !isByteLocked(d.dir, d.knocked) {
				break
			}
		}
		_ = socket.Close() // it removes the name, and the copies that have begun go on
		accepting.Wait()
	}
	return nil
}
