package origin

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// A viewer receives the whole window under the same URLs, while memory has only its newest seconds.
func TestSegmentsOnDiskLeaveMemory(t *testing.T) {
	const size = 64 << 10
	f := func(pushedTo string) {
		t.Helper()
		onDisk(t, 1, Options{}, func(m *machine) {
			body := func(i int) string { return strings.Repeat(string(rune('a'+i)), size) }
			put := func(file, text string) {
				_, err := m.send("PUT", "/ingest/"+pushedTo+"/"+file, strings.NewReader(text))
				if err != nil {
					t.Fatal(err)
				}
			}
			for i := range 20 {
				put(fmt.Sprintf("x%d.ts", i), body(i))
				put("index.m3u8", window("x", i+1))
				time.Sleep(2 * time.Second)
			}
			if n := m.o.inUse(); n > 4*size {
				t.Errorf("%s: memory has %d segments", pushedTo, n/size)
			}
			for i, s := range m.media("main").Segments {
				if m.get("/live/c/main/"+s.URI).body != body(5+i) {
					t.Errorf("%s: segment %d differs", pushedTo, i)
				}
			}
			if n := m.metric("weir_store_reads_total", "ok"); n < 12 || n > 13 {
				t.Errorf("%s: %v of 15 segments were read from disk", pushedTo, n)
			}
			resp, err := m.send("GET", "/ingest/"+pushedTo+"/x14.ts", nil)
			if err != nil || resp.Body.Len() != size {
				t.Fatalf("%s: the encoder cannot read its segment back: %v", pushedTo, err)
			}
			resp.Close()
			time.Sleep(11 * time.Second)
			if n := m.o.inUse(); n >= size {
				t.Errorf("%s: %d bytes stay in memory without viewers", pushedTo, n)
			}
		})
	}
	f("c")
	f("c@a")
}
