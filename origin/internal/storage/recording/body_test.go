package recording

import (
	"bytes"
	"errors"
	"hash/crc32"
	"io"
	"math/rand/v2"
	"testing"

	"weir/internal/storage/seglog"
	"weir/internal/transport/spool"
	"weir/internal/transport/web"
	"weir/origin/internal/response"
)

// A memoryLog verifies what is read from it, as a log and a bucket do.
type memoryLog struct{ data []byte }

func (l *memoryLog) ref(off, n int64) seglog.Ref {
	return seglog.Ref{File: 1, Offset: off, Size: n, Sum: crc32.Checksum(l.data[off:off+n], crc32.MakeTable(crc32.Castagnoli))}
}

func (l *memoryLog) ReadBody(ref seglog.Ref, w io.Writer) error {
	if l.ref(ref.Offset, ref.Size) != ref {
		return seglog.ErrDamaged
	}
	_, err := w.Write(l.data[ref.Offset:][:ref.Size])
	return err
}

// Clients that stall in assets, the DVR or the archive do not block other viewers, and receive the right bytes when they resume.
func TestStalledViewersKeepNobodyOut(t *testing.T) {
	const memory, size, viewers = 32 << 20, 2*blockBytes + 1000, 100
	log := &memoryLog{make([]byte, size+viewers)}
	_, _ = rand.NewChaCha8([32]byte{}).Read(log.data)
	r := NewReader(spool.NewSlab(spool.SlabOptions{}), memory, NewMetrics(nil, nil))
	var bodies []web.Body
	for i := range int64(viewers) {
		body, err := r.Get(t.Context(), log, log.ref(i, size))
		if err != nil || r.InUse() > memory/4 {
			t.Fatalf("viewer %d: %v, with %d bytes in use", i, err, r.InUse())
		}
		if may := body.(response.Pausable).MayPause(); i == 0 && !may || i == viewers-1 && may {
			t.Errorf("viewer %d may pause: %v", i, may)
		}
		bodies = append(bodies, body)
	}
	for i := viewers - 1; i >= 0; i-- { // the last segment is still cached
		if got, err := web.ReadAll(t.Context(), bodies[i], size); err != nil || !bytes.Equal(got, log.data[i:][:size]) {
			t.Fatalf("viewer %d: %d bytes, %v", i, len(got), err)
		}
	}
	part := bodies[50].(web.Sectioner).Section(blockBytes-5, 10)
	if got, err := io.ReadAll(web.NewReader(t.Context(), part, 0)); err != nil || !bytes.Equal(got, log.data[50+blockBytes-5:][:10]) {
		t.Errorf("a range across blocks: %x, %v", got, err)
	}
	log.data[blockBytes+viewers] ^= 1
	if got, err := web.ReadAll(t.Context(), bodies[60], size); len(got) != blockBytes || !errors.Is(err, web.ErrAborted) {
		t.Errorf("damage after the first reading: %d bytes, %v", len(got), err)
	}
	for _, body := range bodies {
		body.Close()
	}
	r.Close()
	if r.InUse() != 0 {
		t.Errorf("%d bytes are left", r.InUse())
	}
}
