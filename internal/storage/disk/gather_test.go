package disk_test

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"weir/internal/storage/disk"
)

func TestWriteAllTakesMorePiecesThanOneSystemCall(t *testing.T) {
	name := filepath.Join(t.TempDir(), "log")
	f, err := disk.Queued(disk.OS(), 1).Create(name)
	if err != nil {
		t.Fatal(err)
	}
	var pieces [][]byte
	for i := range 600 {
		pieces = append(pieces, []byte(strconv.Itoa(i)), nil)
	}
	if err := errors.Join(disk.WriteAll(f, pieces), f.Close()); err != nil {
		t.Fatal(err)
	}
	if got, _ := os.ReadFile(name); !bytes.Equal(got, bytes.Join(pieces, nil)) {
		t.Errorf("the file has %q", got)
	}
	if err := disk.WriteAll(f, pieces); !errors.Is(err, os.ErrClosed) {
		t.Errorf("a write to a closed file: %v", err)
	}
}
