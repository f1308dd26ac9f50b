package ingest

import (
	"fmt"
	"strings"
	"testing"

	"weir/internal/transport/web"
	"weir/origin/internal/input/publishers"
)

// Two lines may have one secret: it opens what any of them does, in the name of the first
// that does.
func TestASecretOfSeveralLinesOpensWhatAllOfThemDo(t *testing.T) {
	all := []publishers.Publisher{
		{Name: "news", Secret: "shared", Channels: []string{"news*"}},
		{Name: "other", Secret: "another", Channels: []string{"*"}},
		{Name: "sport", Secret: "shared", Channels: []string{"sport", "news2"}},
		{Name: "nobody", Channels: []string{"*"}},
	}
	rcv := &Receiver{Publishers: func() []publishers.Publisher { return all }}
	f := func(channel, want string) {
		t.Helper()
		who, err := rcv.authorize(&web.Request{}, Target{keyed: true, key: "shared", Channel: channel})
		if want == "" {
			if web.ReasonOf(err) != publishers.ReasonPattern || !strings.Contains(err.Error(), "publisher news") {
				t.Errorf("%s: %v, %v", channel, who, err)
			}
		} else if err != nil || who.Name != want {
			t.Errorf("%s: %v, %v, want %s", channel, who, err, want)
		}
	}
	f("news1", "news")
	f("news2", "news")
	f("sport", "sport")
	f("film", "")
	if who, err := rcv.authorize(&web.Request{}, Target{keyed: true, Channel: "film"}); err == nil {
		t.Errorf("no secret at all is %s", who.Name)
	}
}

// BenchmarkAuthorize is what an origin does for the key of one request.
func BenchmarkAuthorize(b *testing.B) {
	for _, n := range []int{10, 1000, 12_000, 100_000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			all := make([]publishers.Publisher, n)
			for i := range all {
				all[i] = publishers.Publisher{Name: fmt.Sprint("p", i), Secret: fmt.Sprintf("secret%026d", i), Channels: []string{fmt.Sprintf("ch%d", i)}}
			}
			rcv := &Receiver{Publishers: func() []publishers.Publisher { return all }}
			t := Target{keyed: true, key: all[n-1].Secret, Channel: all[n-1].Channels[0]}
			b.ReportAllocs()
			for b.Loop() {
				if _, err := rcv.authorize(&web.Request{}, t); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
