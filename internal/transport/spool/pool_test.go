package spool

import (
	"bytes"
	"io"
	"os"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"

	"weir/internal/transport/web"
)

// What lies in memory that can be sent lies in the file as well, in the same place, and pieces
// that come back are other pages: whoever still has the former ones sees what was there.
func TestSendableMemoryIsAFile(t *testing.T) {
	s := NewSlab(SlabOptions{Sendable: 8 << 20})
	if !s.Sends() {
		t.Fatal("this system has no such memory")
	}
	was := s.Outside()
	want := pattern(700_000)
	b := s.NewBuffer(want)
	got := make([]byte, 0, len(want))
	for off := int64(0); off < b.Len(); {
		fd, pos, n, ok := b.File(off)
		if !ok {
			t.Fatalf("no file at %d", off)
		}
		p := make([]byte, n)
		if _, err := os.NewFile(dup(t, fd), "").ReadAt(p, pos); err != nil && err != io.EOF {
			t.Fatal(err)
		}
		got = append(got, p...)
		off += n
	}
	if !bytes.Equal(got, want) {
		t.Error("the file holds something else")
	}
	if _, _, _, ok := s.NewBuffer([]byte("small")).File(0); ok {
		t.Error("a small piece is in the file")
	}
	if n := s.Outside() - was; n < 700_000 || n > 900_000 {
		t.Errorf("%d bytes are said to be outside", n)
	}
	b.Close()
	if n := s.Outside() - was; n != 0 {
		t.Errorf("%d bytes are still said to be outside", n)
	}
	again := s.NewBuffer(make([]byte, 700_000))
	if p, st := again.View(0); st != web.Complete || bytes.Count(p, []byte{0}) != len(p) {
		t.Error("what was there before shows")
	}
	again.Close()
}

// Where the file is full the heap takes the rest.
func TestSendableMemoryEnds(t *testing.T) {
	s := NewSlab(SlabOptions{Sendable: 1 << 20})
	if !s.Sends() {
		t.Fatal("this system has no such memory")
	}
	var all []*Buffer
	for range 40 {
		all = append(all, s.NewBuffer(pattern(1<<20)))
	}
	files := 0
	for _, b := range all {
		if _, _, _, ok := b.File(0); ok {
			files++
		}
		if p, _ := b.View(0); !bytes.Equal(p, pattern(1<<20)) {
			t.Fatal("wrong bytes")
		}
		b.Close()
	}
	if files == 0 || files == len(all) {
		t.Errorf("%d of %d are in the file", files, len(all))
	}
	if s.InUse() != 0 {
		t.Error("memory left in use:", s.InUse())
	}
}

func dup(t *testing.T, fd uintptr) uintptr {
	t.Helper()
	n, err := unix.Dup(int(fd))
	if err != nil {
		t.Fatal(err)
	}
	return uintptr(n)
}

// Every piece is made of whole large pages, wherever it lies.
func TestPiecesAreWholePages(t *testing.T) {
	for n := leastSent; n <= maxPooled; n += 1000 {
		if _, size := class(n); size%largePage != 0 {
			t.Fatalf("a piece of %d bytes", size)
		}
	}
	p, err := newPool(1 << 20)
	if err != nil {
		t.Fatal(err)
	}
	there, _ := LargePages()
	if at := uintptr(unsafe.Pointer(&p.mem[0])); there && (at%largePage != 0 || at%(2*largePage) == 0) {
		t.Errorf("the file begins at %x: pages may be larger than pieces", at)
	}
}

// A system with vm.memfd_noexec=2 refuses memory that could be executed, and one with Linux 6.2 does
// not know how to say that it cannot: on both, segments are sent without a copy.
func TestPoolIsCreatedOnHardenedAndOldKernels(t *testing.T) {
	f := func(kernel string, accepts func(flags int) error) {
		t.Helper()
		fd, err := createMemory(func(_ string, flags int) (int, error) { return 7, accepts(flags) })
		if fd != 7 || err != nil {
			t.Errorf("%s: %v", kernel, err)
		}
	}
	f("vm.memfd_noexec=2", func(flags int) error {
		if flags&unix.MFD_NOEXEC_SEAL == 0 {
			return unix.EACCES
		}
		return nil
	})
	f("Linux 6.2", func(flags int) error {
		if flags&^(unix.MFD_CLOEXEC|unix.MFD_ALLOW_SEALING|unix.MFD_HUGETLB) != 0 {
			return unix.EINVAL
		}
		return nil
	})
	if _, err := createMemory(func(string, int) (int, error) { return -1, unix.EMFILE }); err != unix.EMFILE {
		t.Errorf("%v", err)
	}
}

// A part that is copied at once takes no new pages from the kernel.
func TestScratchMemoryIsNotSendable(t *testing.T) {
	s := NewSlab(SlabOptions{Sendable: 8 << 20})
	w, b := s.NewScratch(200_000)
	w.Append(pattern(2 << 20))
	if err := w.Complete(); err != nil || s.Outside() != 0 || s.InUse() < 2<<20 {
		t.Errorf("%d bytes are in use, %d of them outside the heap: %v", s.InUse(), s.Outside(), err)
	}
	b.Close()
}

func standby(t *testing.T, s *Slab, p []byte) *Buffer {
	t.Helper()
	w, b := s.NewStandby(int64(len(p)))
	w.Append(p)
	if err := w.Complete(); err != nil {
		t.Fatal(err)
	}
	return b
}

// A viewer who is slow to read a segment gets its bytes, not those of the next one in its place.
func TestPagesThatWereSentAreNotUsedAgain(t *testing.T) {
	s := NewSlab(SlabOptions{Sendable: 8 << 20, Poison: true})
	want := pattern(200_000)
	b := standby(t, s, want)
	ends, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer unix.Close(ends[0])
	defer unix.Close(ends[1])
	for range CopiedSends {
		if _, _, _, ok := b.File(0); ok {
			t.Fatal("one of the first readers got the pages, and not a copy")
		}
	}
	fd, pos, _, _ := b.File(0)
	got := make([]byte, 8<<10)
	if n, err := unix.Sendfile(ends[0], int(fd), &pos, len(got)); n != len(got) {
		t.Fatal(n, err)
	}
	b.Close()
	defer standby(t, s, make([]byte, len(want))).Close()
	if n, err := unix.Read(ends[1], got); n != len(got) || !bytes.Equal(got, want[:n]) {
		t.Errorf("the socket has other bytes than were sent: %d, %v", n, err)
	}
}

// Pages that were never sent are used again, and only a bounded number of them waits for that.
func TestPagesThatWereNotSentAreUsedAgain(t *testing.T) {
	s := NewSlab(SlabOptions{Sendable: 64 << 20})
	f := func(want int64) {
		t.Helper()
		var file unix.Stat_t
		if err := unix.Fstat(s.sent.fd, &file); err != nil || s.Outside() != want || file.Blocks*512 != want {
			t.Fatalf("%d bytes are counted and %d held, want %d: %v", s.Outside(), file.Blocks*512, want, err)
		}
	}
	p := pattern(1 << 20)
	for range 3 {
		standby(t, s, p).Close()
		f(1 << 20)
	}
	var all []*Buffer
	for range 40 {
		all = append(all, standby(t, s, p))
	}
	f(40 << 20)
	for _, b := range all {
		b.Close()
	}
	f(maxKept)
}
