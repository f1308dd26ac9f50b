package origin

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/internal/transport/web"
	"weir/origin/internal/input/uploads"
)

// An encoder whose segments are all too large is not read to the limit for each of them, and is let in
// again once it was mended.
func TestUploadsAreNotTakenInToBeRefusedOverAndOver(t *testing.T) {
	underClock(t, Options{MaxUpload: 100_000}, func(r *rig) {
		var read int64
		push := func(number, size int) error {
			body := &counted{r: strings.NewReader(strings.Repeat("x", size)), n: &read}
			_, err := r.send("PUT", fmt.Sprintf("/ingest/c/v/x%d.ts", number), body)
			return err
		}
		if err := push(0, 50_000); err != nil {
			t.Fatal(err)
		}
		read = 0
		for i := 1; i <= 100; i++ { // 200 s
			err := push(i, 200_000)
			if web.StatusOf(err) != 413 || !strings.Contains(err.Error(), "channel c: v/x") || !strings.Contains(err.Error(), "ingest.max_upload") {
				t.Fatalf("segment %d: %v", i, err)
			}
			time.Sleep(2 * time.Second)
		}
		if read > 2_000_000 {
			t.Errorf("%d bytes were read to refuse 100 segments", read)
		}
		if _, err := r.send("PUT", "/ingest/c/v/x200.ts", strings.NewReader("short"), "Content-Length", "5"); err != nil {
			t.Errorf("one that tells that it fits: %v", err)
		}
		for i := 201; i < 203; i++ {
			_ = push(i, 200_000)
		}
		if err := push(203, 200_000); err == nil || !strings.Contains(err.Error(), "as the one before it had") {
			t.Errorf("none is refused unread any more: %v", err)
		}
		if err := push(0, 50_000); err != nil {
			t.Errorf("the encoder was started again with a lower rate: %v", err)
		}
		for i := 205; i < 215; i++ {
			_ = push(i, 200_000)
		}
		time.Sleep(uploads.RetryOversizedAfter + 1)
		if err := push(215, 50_000); err != nil {
			t.Errorf("its rate was lowered as it ran: %v", err)
		}
	})
}

// An encoder with one large picture loses one segment, and who raises the limit at night has the next one.
func TestUploadsThatFitAreTakenBehindOneThatDoesNot(t *testing.T) {
	underClock(t, Options{MaxUpload: 100_000}, func(r *rig) {
		most := int64(100_000)
		push := func(number, size int) error {
			r.o.receiver.MaxUpload = most
			_, err := r.send("PUT", fmt.Sprintf("/ingest/c/v/x%d.ts", number), io.MultiReader(strings.NewReader(strings.Repeat("x", size))))
			return err
		}
		for i, size := range []int{50_000, 200_000, 50_000, 50_000, 200_000, 50_000} {
			if err := push(i, size); (err != nil) != (size > 100_000) {
				t.Errorf("segment %d of %d bytes: %v", i, size, err)
			}
		}
		for i := 6; i < 16; i++ {
			_ = push(i, 200_000)
		}
		most = 300_000
		if err := push(16, 200_000); err != nil {
			t.Errorf("the limit was raised: %v", err)
		}
	})
}

// It is the same with segments that the channel's memory has no room for, until more is left.
func TestUploadsBeyondTheChannelsMemoryAreNotTakenInOverAndOver(t *testing.T) {
	tier.LongIfRaced(t)
	underClock(t, Options{Defaults: Channel{Memory: 1 << 20}}, func(r *rig) {
		var read int64
		push := func(number int) error {
			_, err := r.send("PUT", fmt.Sprintf("/ingest/c/v/x%d.ts", number), &counted{r: strings.NewReader(strings.Repeat("x", 900_000)), n: &read})
			return err
		}
		for i := range 3 {
			r.put(fmt.Sprintf("s%d.ts", i), strings.Repeat("b", 200_000))
			r.put("index.m3u8", list(i, fmt.Sprintf("s%d.ts", i)))
		}
		for i := range 120 { // 12 s
			if err := push(i); web.StatusOf(err) != 507 || !strings.Contains(err.Error(), "channel c: v/x") {
				t.Fatalf("segment %d: %v", i, err)
			}
			time.Sleep(100 * time.Millisecond)
		}
		if read > 3_000_000 {
			t.Errorf("%d bytes were read to refuse 120 segments", read)
		}
		r.o.channel("c").pub.Store.Charge(-600_000) // the others' retention is over
		if err := push(120); err != nil {
			t.Errorf("there is room again: %v", err)
		}
	})
}

// counted counts what is read of r.
type counted struct {
	r io.Reader
	n *int64
}

// Read implements [io.Reader].
func (c *counted) Read(p []byte) (int, error) {
	n, err := c.r.Read(p)
	*c.n += int64(n)
	return n, err
}
