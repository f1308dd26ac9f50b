package spool

import (
	"bytes"
	"fmt"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"unsafe"

	"golang.org/x/sys/unix"

	_ "weir/internal/base/linuxonly" // every part that serves media imports spool
)

// A pool is memory that is also a file, without a name and not on disk, so that the kernel can send
// from it without a copy (sendfile). The kernel does not copy what it sends: the pages stay in the
// queues of sockets until they are read, perhaps long after their Buffer is freed. So a piece
// that may have been sent is never written a second time. It is punched out of the file, and replaced
// by new pages.
type pool struct {
	fd   int
	mem  []byte // the whole file; memory is taken as it is written to
	used atomic.Int64

	mu   sync.Mutex
	end  int64                // guarded by mu: nothing behind it was ever used
	free [classes + 1][]int64 // guarded by mu: where pieces were, by class
	kept [][]byte             // guarded by mu: free pieces that still have their pages, the oldest first
	size int                  // guarded by mu: their bytes
}

// maxKept bounds the bytes of free pieces that keep their pages.
const maxKept = 32 << 20

// spread is how much address space a pool has for each byte that may be in use: pieces of one
// size stay where such pieces were.
const spread = 16

// newPool returns a pool for about n bytes at once.
func newPool(n int64) (*pool, error) {
	fd, err := createMemory(unix.MemfdCreate)
	if err != nil {
		return nil, os.NewSyscallError("memfd_create", err)
	}
	n = (n*spread + maxPooled - 1) / maxPooled * maxPooled
	if err = unix.Ftruncate(fd, n); err == nil {
		var mem []byte
		if mem, err = mapPieces(fd, n); err == nil {
			return &pool{fd: fd, mem: mem}, nil
		}
	}
	_ = unix.Close(fd)
	return nil, fmt.Errorf("map %d bytes of memory: %w", n, err)
}

// createMemory creates the pool's file by means of memfd_create. With vm.memfd_noexec=2 Linux 6.3 to
// 6.5 refuse a file of which nobody says that it cannot be executed, and kernels before do not know the
// flag that says so: "EINVAL flags included unknown bits" (memfd_create(2)).
func createMemory(create func(name string, flags int) (fd int, err error)) (fd int, err error) {
	fd, err = create("weir", unix.MFD_CLOEXEC|unix.MFD_NOEXEC_SEAL)
	if err == unix.EINVAL {
		fd, err = create("weir", unix.MFD_CLOEXEC)
	}
	return fd, err
}

// largePage is the largest page that the memory may be made of, where the system has such
// (LargePages): from larger pages the kernel sends with less work. Every piece is made of whole
// ones. Of a page that is larger than its piece a part is not taken out while sockets have it, but
// zeroed where it lies, and viewers get zeros.
const largePage = 32 << 10

// mapPieces maps n bytes of a file in such a way that no page is larger than largePage, whatever
// the system is set to: a larger one must lie at a multiple of its size in the file and in memory,
// and what is at one here is never at the other. Kernels before 6.11, which have no pages of this
// size, do not look where one lies: they are to use none at all.
func mapPieces(fd int, n int64) ([]byte, error) {
	const largest = 1 << 30 // of all pages that there are
	room := uintptr(n + 2*largest)
	from, err := unix.MmapPtr(-1, 0, nil, room, unix.PROT_NONE, unix.MAP_PRIVATE|unix.MAP_ANON|unix.MAP_NORESERVE)
	if err != nil {
		return nil, err
	}
	at, advice := unsafe.Add(from, largest-uintptr(from)%largest), unix.MADV_NOHUGEPAGE
	if there, _ := LargePages(); there && os.Getpagesize() <= largePage {
		at, advice = unsafe.Add(at, largePage), unix.MADV_HUGEPAGE
	}
	if _, err = unix.MmapPtr(fd, 0, at, uintptr(n), unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED|unix.MAP_NORESERVE|unix.MAP_FIXED); err == nil {
		mem := unsafe.Slice((*byte)(at), n)
		if err = unix.Madvise(mem, advice); err == nil || err == unix.EINVAL { // a kernel without them
			return mem, nil
		}
	}
	_ = unix.MunmapPtr(from, room)
	return nil, err
}

// LargePagesKnob is the file that says whether memory as that of a pool may be made of large
// pages: the system's administrator writes "advise" to it.
const LargePagesKnob = "/sys/kernel/mm/transparent_hugepage/hugepages-32kB/shmem_enabled"

// LargePages reports whether the kernel has large pages for what is sent without a copy, and
// whether they are switched on.
func LargePages() (there, on bool) {
	text, err := os.ReadFile(LargePagesKnob)
	return err == nil, err == nil && !bytes.Contains(text, []byte("[never]"))
}

// get returns an empty slice with room for size bytes, which are the c-th class; nil if there
// is no room for it.
func (p *pool) get(c, size int) []byte {
	p.mu.Lock()
	defer p.mu.Unlock()
	if i := slices.IndexFunc(p.kept, func(b []byte) bool { return len(b) == size }); i >= 0 {
		b := p.kept[i]
		p.kept, p.size = slices.Delete(p.kept, i, i+1), p.size-size
		return b[:0]
	}
	at := p.end
	if free := p.free[c]; len(free) > 0 {
		at, p.free[c] = free[len(free)-1], free[:len(free)-1]
	} else {
		p.end += int64(size)
		if p.end > int64(len(p.mem)) {
			p.end = at
			return nil
		}
	}
	p.used.Add(int64(size))
	return p.mem[at : at : at+int64(size)]
}

// keep is put for a piece that was never sent. The next piece of its size gets its pages, which
// spares the kernel a fault for each of them. It counts as used meanwhile.
func (p *pool) keep(b []byte) {
	var old [][]byte
	p.mu.Lock()
	for p.kept, p.size = append(p.kept, b), p.size+len(b); p.size > maxKept; p.kept = p.kept[1:] {
		old, p.size = append(old, p.kept[0]), p.size-len(p.kept[0])
	}
	p.mu.Unlock()
	for _, b := range old {
		c, _ := class(len(b))
		p.put(c, b)
	}
}

// put takes back what get returned, all of it.
func (p *pool) put(c int, b []byte) {
	at := p.offset(b)
	if err := unix.Fallocate(p.fd, unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, at, int64(len(b))); err != nil {
		return // it is never used again, rather than written to while it is sent
	}
	p.used.Add(-int64(len(b)))
	p.mu.Lock()
	p.free[c] = append(p.free[c], at)
	p.mu.Unlock()
}

// offset returns where in the file b begins, -1 if it is not in it.
func (p *pool) offset(b []byte) int64 {
	at := int64(uintptr(unsafe.Pointer(unsafe.SliceData(b))) - uintptr(unsafe.Pointer(unsafe.SliceData(p.mem))))
	if at < 0 || at >= int64(len(p.mem)) {
		return -1
	}
	return at
}
