package records

import (
	"context"
	"io"
	"net"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlyRootAndAFilesOwnerGetOrGiveACopy(t *testing.T) {
	const owner, other = 4001, 4002
	file := filepath.Join(t.TempDir(), "records.db")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if !isTrustedUser(0, file) || !isTrustedUser(uint32(os.Geteuid()), file) || isTrustedUser(other, file) {
		t.Error("root, this user and another are not told apart")
	}
	if os.Chown(file, owner, -1) == nil && (!isTrustedUser(owner, file) || isTrustedUser(other, file)) {
		t.Error("the owner and another user are not told apart")
	}
}

// The file would grow for as long as the client hangs.
func TestAClientThatStallsIsCutOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, err := Open(Options{})
		if err != nil {
			t.Fatal(err)
		}
		defer db.Close()
		image := func(_ context.Context, to ImageWriter) error { return db.WriteImage(to) }
		server, client := net.Pipe()
		go func() {
			_, _ = client.Read(make([]byte, 100))
			_, _ = client.Write([]byte{0})
			_, _ = io.ReadFull(client, make([]byte, 100))
		}()
		began := time.Now()
		err = copyServer{id: db.firstID, image: image}.serve(t.Context(), server)
		if err == nil || time.Since(began) != copyStall || db.bolt.Stats().OpenTxN != 0 {
			t.Errorf("after %v: %v", time.Since(began), err)
		}
	})
}
