package disk

import (
	"errors"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"testing"

	"weir/bench/tier"
)

// Where a sandbox forbids asynchronous calls a thread does it, and answers the same.
func TestSyncWithAndWithoutTheKernelsThreads(t *testing.T) {
	s := newSyncer()
	if r, err := s.get(); err != nil {
		t.Log("this kernel has no asynchronous calls:", err)
	} else {
		s.put(r)
	}
	f := func(sync func(*os.File) error) {
		t.Helper()
		file, err := os.Create(filepath.Join(t.TempDir(), "x"))
		if err != nil {
			t.Fatal(err)
		}
		if _, err := file.WriteString("x"); err != nil {
			t.Fatal(err)
		}
		if err := sync(file); err != nil {
			t.Error(err)
		}
		if err := file.Close(); err != nil {
			t.Fatal(err)
		}
		if err := sync(file); !errors.Is(err, os.ErrClosed) {
			t.Errorf("a closed file: %v", err)
		}
		r, w, err := os.Pipe()
		if err != nil {
			t.Fatal(err)
		}
		defer r.Close()
		defer w.Close()
		if err := sync(w); !errors.Is(err, syscall.EINVAL) {
			t.Errorf("a pipe, which cannot be synced: %v", err)
		}
	}
	f(s.sync)
	f(s.block)
}

// Many at once each have their own answer.
func TestManySyncsAtOnce(t *testing.T) {
	s, dir := newSyncer(), t.TempDir()
	var wg sync.WaitGroup
	for i := range 200 {
		wg.Go(func() {
			file, err := os.Create(filepath.Join(dir, string(rune('a'+i))))
			if err != nil {
				t.Error(err)
				return
			}
			defer file.Close()
			for range 5 {
				if _, err := file.WriteString("x"); err != nil {
					t.Error(err)
				}
				if err := s.sync(file); err != nil {
					t.Error(err)
				}
			}
		})
	}
	wg.Wait()
}

// Where the netpoller cannot wait for a call, which then takes a thread, the answer is the call's.
func TestSyncWithoutTheNetpoller(t *testing.T) {
	s := newSyncer()
	r, err := s.get()
	if err != nil {
		tier.Unsupported(t, "this kernel has no asynchronous calls:", err)
	}
	over := r.over
	defer over.Close()
	r.over = os.NewFile(^uintptr(0), "") // reading it fails
	file, err := os.Create(filepath.Join(t.TempDir(), "x"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	for range 3 {
		s.put(r)
		if _, err := file.WriteString("x"); err != nil {
			t.Fatal(err)
		}
		if err := s.sync(file); err != nil {
			t.Error(err)
		}
	}
}
