package records

import (
	"bufio"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"os"
	"time"
)

// greetWithin is how long an origin that is suspended delays a copy.
const greetWithin = 10 * time.Second

// ErrNotServed says that no process hands out copies of a file, or that it has stopped in the middle of one. Its origin
// may be stopped, or on another machine. One that runs has logged its own failure.
var ErrNotServed = errors.New("no running origin hands out a copy")

// A servedFile is a connection to the [copyServer] of a file.
type servedFile struct {
	conn net.Conn
	id   string
}

// dialFile returns [ErrNotServed], or the error of a file that this user cannot read.
func dialFile(ctx context.Context, file string) (*servedFile, error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	name, err := socketOf(file)
	if err != nil {
		return nil, ErrNotServed
	}
	conn, err := net.DialUnix("unix", nil, &net.UnixAddr{Net: "unix", Name: name})
	if err != nil {
		conn = knock(ctx, file)
	}
	if conn == nil {
		return nil, cmp.Or(context.Cause(ctx), ErrNotServed)
	}
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	if isTrusted(conn, file) { // any user can take a name that is free
		line, err := bufio.NewReader(impatient{conn, greetWithin}).ReadSlice('\n')
		if err == nil {
			return &servedFile{conn: conn, id: string(line[:len(line)-1])}, nil
		}
	}
	_ = conn.Close()
	return nil, cmp.Or(context.Cause(ctx), ErrNotServed)
}

// writeTo writes the file as one commit has left it.
func (s *servedFile) writeTo(ctx context.Context, w io.Writer) error {
	defer context.AfterFunc(ctx, func() { _ = s.conn.Close() })()
	server := impatient{s.conn, copyStall}
	var left int64
	_, err := server.Write([]byte{0})
	if err == nil {
		err = binary.Read(server, binary.BigEndian, &left)
	}
	buffer := make([]byte, 256<<10)
	for err == nil && left > 0 {
		var n int
		n, err = io.ReadFull(server, buffer[:min(left, int64(len(buffer)))])
		if _, err := w.Write(buffer[:n]); err != nil {
			return err
		}
		left -= int64(n)
	}
	if err != nil {
		return cmp.Or(context.Cause(ctx), ErrNotServed)
	}
	return nil
}

// fetchInto writes the copy that a running origin hands out.
func fetchInto(ctx context.Context, file string, w io.Writer) error {
	served, err := dialFile(ctx, file)
	if err != nil {
		return err
	}
	defer served.conn.Close()
	return served.writeTo(ctx, w)
}

// fetchFile makes a file of the copy that a running origin hands out, and returns its SHA-256. It also writes it to tee.
func fetchFile(ctx context.Context, from, to string, tee io.Writer) (sum []byte, _ error) {
	f, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return nil, err
	}
	hash := sha256.New()
	err = fetchInto(ctx, from, io.MultiWriter(&steadyFile{file: f}, hash, tee))
	if err = cmp.Or(err, f.Close()); err != nil {
		_ = os.Remove(to) // the first error says more
		return nil, err
	}
	return hash.Sum(nil), nil
}

// syncEvery is how many bytes of a copy may wait for the disk.
const syncEvery = 4 << 20

// A steadyFile reaches the disk in pieces. All at once, it would hold up the commits of an origin on the same disk.
type steadyFile struct {
	file interface {
		io.Writer
		Sync() error
	}
	unsynced int
}

func (f *steadyFile) Write(p []byte) (int, error) {
	n, err := f.file.Write(p)
	f.unsynced += n
	if err != nil || f.unsynced < syncEvery {
		return n, err
	}
	f.unsynced = 0
	return n, f.file.Sync()
}
