package fdstore

import (
	"io"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"golang.org/x/sys/unix"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// More connections than one message holds arrive in order, each with its state, and FFmpeg inherits none.
func TestItemsArriveWithTheirFiles(t *testing.T) {
	s := must(New())
	defer s.Close()
	f := must(os.Open(os.DevNull))
	defer f.Close()
	items := make([]Item, batchSize+50)
	for i := range items {
		items[i] = Item{Name: "stream", State: []byte(strconv.Itoa(i))}
		if i != 7 {
			items[i].File = f
		}
	}
	if err := s.Put(items...); err != nil {
		t.Fatal(err)
	}
	if err := s.Reclaim(); err != nil {
		t.Fatal(err)
	}
	got := s.Take("stream")
	defer CloseFiles(got)
	if len(got) != len(items) || s.Take("stream") != nil {
		t.Fatalf("%d of %d items, or they come twice", len(got), len(items))
	}
	for i, item := range got {
		if string(item.State) != strconv.Itoa(i) || (item.File == nil) != (i == 7) {
			t.Fatalf("item %d: %+v", i, item)
		}
		if item.File != nil && must(unix.FcntlInt(item.File.Fd(), unix.F_GETFD, 0))&unix.FD_CLOEXEC == 0 {
			t.Fatalf("a child would inherit item %d", i)
		}
	}
}

// systemd holds what a process has put. The next one takes it out, so that it closes if that one fails.
func TestSystemdHoldsOnlyWhatNoProcessHasRead(t *testing.T) {
	path := filepath.Join(t.TempDir(), "n")
	systemd := must(net.ListenUnixgram("unixgram", &net.UnixAddr{Name: path}))
	defer systemd.Close()
	t.Setenv("NOTIFY_SOCKET", path)
	first := must(Open())
	if err := first.Deposit(); err != nil {
		t.Fatal(err)
	}
	text, control := make([]byte, 100), make([]byte, 100)
	var held int
	for _, want := range []string{"FDSTOREREMOVE=1\nFDNAME=weir", "FDSTORE=1\nFDNAME=weir"} {
		n, controlLen, _, _, err := systemd.ReadMsgUnix(text, control)
		if err != nil || string(text[:n]) != want {
			t.Fatalf("systemd got %q, %v, want %q", text[:n], err, want)
		}
		if controlLen > 0 {
			held = must(unix.ParseUnixRights(&must(unix.ParseSocketControlMessage(control[:controlLen]))[0]))[0]
		}
	}
	defer unix.Close(held)
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	if err := first.Put(Item{Name: "pipe", File: w}); err != nil {
		t.Fatal(err)
	}
	_, _ = w.Close(), first.Close()

	t.Setenv(execFD, strconv.Itoa(must(unix.Dup(held))))
	second := must(Open())
	if len(second.inherited["pipe"]) != 1 || os.Getenv(execFD) != "" {
		t.Fatalf("inherited %v, and %s is %q", second.inherited, execFD, os.Getenv(execFD))
	}
	_ = second.Close()
	if _, err := r.Read(text); err != io.EOF {
		t.Errorf("the pipe is not closed: %v", err)
	}
}
