package subscribers

import (
	"fmt"
	"testing"
	"time"

	"weir/internal/protocol/subscriber"
)

// BenchmarkLink is what each request of a subscriber costs. It also reports the size of their record.
func BenchmarkLink(b *testing.B) {
	for name, packages := range map[string][]string{"packages": {"basic", "final"}, "pass": {"basic", "final@4000000000"}} {
		b.Run(name, func(b *testing.B) {
			c := New(Options{Secret: secret})
			changes := []subscriber.Change{pack(subscriber.Package{Name: "basic"}), pack(subscriber.Package{Name: "final", Channels: []string{"final"}})}
			for i := range 1000 {
				changes = append(changes, set(fmt.Sprint("customer", 1000+i), "pw", packages...))
			}
			for _, change := range changes {
				if err := c.apply(&change); err != nil {
					b.Fatal(err)
				}
			}
			c.ready()
			link, now := keys.Code(keys.Hash("customer1000", "pw")).Text(), time.Now()
			b.ReportAllocs()
			for b.Loop() {
				a, err := c.Link(link, home, now)
				if err != nil || !a.Opens("/live/final/hd/1.m4s") {
					b.Fatal("the subscriber is refused: ", err)
				}
			}
			b.ReportMetric(float64(len(c.table.chunks[0]))/1000, "B/record")
		})
	}
}
