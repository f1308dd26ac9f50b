package records

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"path/filepath"
	"sync"
	"time"

	"weir/internal/base/backoff"
)

// Only the process that has a file open can read one commit of it while others follow. It hands that out on a Unix socket
// with an abstract name, which needs no room in the store, and ends with the process.
//
// The server sends a line with the store's first ID, which is empty for a table. A client that wants the copy sends one
// byte. It gets the size in eight bytes, big-endian, and then the file.

const (
	maxCopies = 4 // at once
	// While a copy lasts, the file cannot use its free pages again, and grows. So a slow client is cut off.
	copyStall    = 30 * time.Second
	copyLasts    = time.Hour
	acceptPause  = 100 * time.Millisecond // after Accept has failed, as when no more files may be opened
	copyProtocol = 1
)

// socketOf returns the name of the socket for a file. It goes by the directory, since a table's file comes with its first write.
func socketOf(file string) (string, error) {
	dir, err := identityOf(filepath.Dir(file))
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("@weir/copies/%d/%s/%.8x", copyProtocol, dir, sha256.Sum256([]byte(filepath.Base(file)))), nil
}

// A copyServer hands out copies of one file.
type copyServer struct {
	file  string
	id    func() string
	image func(context.Context, ImageWriter) error
	log   *slog.Logger
}

// ServeCopies lets [Copy] and [ReadExport] in other processes read the file beside its changes, until ctx is done. It has
// to return before the DB is closed.
func (db *DB) ServeCopies(ctx context.Context) error {
	image := func(_ context.Context, to ImageWriter) error { return db.WriteImage(to) }
	copyServer{file: db.opts.File, id: db.firstID, image: image, log: db.opts.Log}.run(ctx)
	return nil
}

// ServeCopies lets [CopyTable] in other processes read the file beside its changes, until ctx is done.
func (t *TableFile) ServeCopies(ctx context.Context, log *slog.Logger) error {
	copyServer{file: t.name, id: func() string { return "" }, image: t.writeFile, log: log}.run(ctx)
	return nil
}

func (s copyServer) run(ctx context.Context) {
	if s.file == "" {
		return
	}
	var serving sync.WaitGroup
	defer serving.Wait()
	slots := make(chan struct{}, maxCopies)
	accept := func(socket *net.UnixListener) { s.accept(ctx, socket, slots, &serving) }
	socket, err := s.listen()
	if err != nil {
		s.log.Warn("weir backup has to read this file between its changes, and may fail while there are many", "file", s.file, "error", err)
		return
	}
	defer socket.Close()
	serving.Go(func() { accept(socket) })
	if err := s.answerKnocks(ctx, accept); err != nil { // most machines never need that, and a backup that does says so
		s.log.Debug("weir backup in another container has to read this file between its changes", "file", s.file, "error", err)
	}
	<-ctx.Done()
}

// accept serves the clients of a socket until that is closed. Each takes a slot.
func (s copyServer) accept(ctx context.Context, socket *net.UnixListener, slots chan struct{}, serving *sync.WaitGroup) {
	for ctx.Err() == nil {
		conn, err := socket.AcceptUnix()
		if errors.Is(err, net.ErrClosed) {
			return
		} else if err != nil {
			backoff.Sleep(ctx, acceptPause)
			continue
		}
		if !isTrusted(conn, s.file) || !takeSlot(slots) {
			_ = conn.Close() // it reads the file itself, if it may
			continue
		}
		serving.Go(func() {
			defer func() { <-slots }()
			if err := s.serve(ctx, conn); err != nil && ctx.Err() == nil {
				s.log.Warn("a copy for a backup has broken off", "file", s.file, "error", err)
			}
		})
	}
}

func takeSlot(slots chan<- struct{}) bool {
	select {
	case slots <- struct{}{}:
		return true
	default:
		return false
	}
}

func (s copyServer) listen() (*net.UnixListener, error) {
	name, err := socketOf(s.file)
	if err != nil {
		return nil, err
	}
	return net.ListenUnix("unix", &net.UnixAddr{Net: "unix", Name: name})
}

func (s copyServer) serve(ctx context.Context, conn net.Conn) error {
	ctx, cancel := context.WithTimeout(ctx, copyLasts)
	defer cancel()
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	client := impatient{conn, copyStall}
	if _, err := io.WriteString(client, s.id()+"\n"); err != nil {
		return err
	}
	if _, err := client.Read(make([]byte, 1)); err == io.EOF {
		return nil // it has wanted only the ID
	} else if err != nil {
		return err
	}
	return s.image(ctx, func(size int64) (io.Writer, error) { return client, binary.Write(client, binary.BigEndian, size) })
}

// An impatient connection fails if one read or write takes too long.
type impatient struct {
	conn  net.Conn
	limit time.Duration
}

func (c impatient) Read(p []byte) (int, error) {
	_ = c.conn.SetDeadline(time.Now().Add(c.limit)) // it fails only if the read does
	return c.conn.Read(p)
}

func (c impatient) Write(p []byte) (int, error) {
	_ = c.conn.SetDeadline(time.Now().Add(c.limit)) // likewise
	return c.conn.Write(p)
}
