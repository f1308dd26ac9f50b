package records

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"weir/bench/tier"
	"weir/internal/base/backoff"
)

// The server has no abstract name, as it seems from another container. Its store has a longer path than a socket may.
func TestABackupInAnotherContainerGetsACopyAndLeavesNoSocket(t *testing.T) {
	tier.Long(t)
	file := filepath.Join(t.TempDir(), strings.Repeat("long", 30), "records.db")
	db, err := Open(Options{File: file})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	d, err := openSignalDir(file)
	if err != nil {
		t.Fatal(err)
	}
	defer d.dir.Close()
	stale, err := net.ListenUnix("unix", &net.UnixAddr{Net: "unix", Name: d.socket}) // of an origin that was killed
	if err != nil {
		t.Fatal(err)
	}
	stale.SetUnlinkOnClose(false)
	_ = stale.Close()

	ctx, stop := context.WithTimeout(t.Context(), 3*greetWithin)
	var serving sync.WaitGroup
	defer serving.Wait()
	defer stop()
	image := func(_ context.Context, to ImageWriter) error { return db.WriteImage(to) }
	s := copyServer{file: file, id: db.firstID, image: image, log: slog.New(slog.DiscardHandler)}
	accept := func(socket *net.UnixListener) { s.accept(ctx, socket, make(chan struct{}, 1), &serving) }
	serving.Go(func() { _ = s.answerKnocks(ctx, accept) })
	for !isByteLocked(d.dir, d.served) && ctx.Err() == nil {
		backoff.Sleep(ctx, knockEvery)
	}

	id, sum, err := CopyAndSum(ctx, file, filepath.Join(t.TempDir(), "copy"), io.Discard)
	if err != nil || id != db.ID() || sum == nil {
		t.Errorf("ID %q, sum %x: %v", id, sum, err)
	}
	for backoff.Sleep(ctx, knockEvery) {
		if _, err := os.Lstat(file + SocketSuffix); errors.Is(err, fs.ErrNotExist) {
			return
		}
	}
	t.Error("the socket stays in the store")
}
