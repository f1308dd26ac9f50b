package token

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"github.com/prometheus/client_golang/prometheus/testutil"
)

func key(i int) string { return fmt.Sprint(i) }

// remember puts a good verdict with nothing in it.
func (m *memo) remember(raw string, most int) { m.put(raw, verdict{claims: new(Claims)}, most) }

// held counts what a memo really holds.
func (m *memo) held(t *testing.T) (n, bytes int) {
	t.Helper()
	for i := range m.shards {
		s := &m.shards[i]
		if len(s.at) != len(s.all) {
			t.Fatalf("shard %d has %d places for %d verdicts", i, len(s.at), len(s.all))
		}
		for j, x := range s.all {
			if s.at[x.hash] != int32(j) {
				t.Fatalf("shard %d: the verdict at %d is looked for at %d", i, j, s.at[x.hash])
			}
			n, bytes = n+1, bytes+int(x.cost)
		}
	}
	if int64(n) != m.size.Load() || int64(bytes) != m.bytes.Load() {
		t.Fatalf("%d verdicts of %d bytes, and it says %d of %d", n, bytes, m.size.Load(), m.bytes.Load())
	}
	return n, bytes
}

// A million viewers with a million tokens do not fill the edge's memory, nor do a few with long
// ones.
func TestMemoIsBounded(t *testing.T) {
	const most = 512
	m := new(memo)
	for i := range 20 * most {
		m.remember(key(i), most)
		if i%10 == 0 {
			m.put(key(i), verdict{claims: &Claims{ID: strings.Repeat("x", i%3000)}}, most)
		}
		if i%997 == 0 || i == 20*most-1 {
			if n, bytes := m.held(t); bytes > most*room*11/10 { // a shard without a verdict takes one all the same
				t.Fatalf("after %d: %d verdicts of %d bytes, and there is room for %d", i, n, bytes, most*room)
			}
		}
	}
	if n, _ := m.held(t); n < most {
		t.Errorf("%d are remembered, and there is room for %d", n, most)
	}
}

// Who keeps watching keeps being remembered, whatever crowd passes by.
func TestMemoKeepsWhatIsAskedFor(t *testing.T) {
	m := new(memo)
	const watching = 20
	for i := range watching {
		m.remember(key(-i-1), 1024)
	}
	lost := 0
	for i := range 20_000 {
		m.remember(key(i), 1024)
		if i%100 == 0 {
			for j := range watching {
				if _, _, _, ok := m.get(key(-j - 1)); !ok {
					lost++
					m.remember(key(-j-1), 1024)
				}
			}
		}
	}
	if lost > watching { // of 4,000 times that they asked
		t.Errorf("they were forgotten %d times", lost)
	}
	if n, _ := m.held(t); n > 6000 {
		t.Errorf("%d passers-by are still remembered", n)
	}
}

// When an audience has left its memory is free, and whoever stayed is known further.
func TestMemoFollowsTheAudience(t *testing.T) {
	m := new(memo)
	for i := range 10_000 {
		m.remember(key(i), 10_000)
	}
	m.forget()
	if n, _ := m.held(t); n != 10_000 {
		t.Errorf("%d of 10,000 who asked a moment ago are remembered", n)
	}
	for i := range 100 {
		m.get(key(i))
	}
	m.forget()
	if n, _ := m.held(t); n != 100 {
		t.Errorf("%d are remembered, and 100 are watching", n)
	}
	room := 0
	for i := range m.shards {
		room += cap(m.shards[i].all)
	}
	if room > 1000 {
		t.Errorf("there is still room for %d", room)
	}
	for i := range 100 {
		if _, _, _, ok := m.get(key(i)); !ok {
			t.Errorf("viewer %d was forgotten", i)
		}
	}
}

// Two tokens with one hash are two: nobody is let in by another one's verdict.
func TestAVerdictIsOfOneToken(t *testing.T) {
	long := strings.Repeat("a", longRaw)
	for _, raw := range []string{"mine", long + "b"} {
		m := new(memo)
		m.remember(raw, 64)
		if _, _, _, ok := m.get(raw); !ok {
			t.Errorf("%.10s is not remembered", raw)
		}
		if _, _, _, ok := m.get(shorten(raw)); ok != (len(raw) <= longRaw) {
			t.Errorf("%.10s is let in as another", raw)
		}
		for i := range m.shards {
			for j := range m.shards[i].all {
				m.shards[i].all[j].raw = shorten(long + "c")
			}
		}
		if x, _, _, ok := m.get(raw); ok {
			t.Errorf("%.10s is let in as %+v", raw, x)
		}
	}
}

// All viewers of a live channel ask in turn. As long as there is room for them each costs one
// signature, and then a look-up a request: also when there are as many as connections.
func TestKnownViewersCostNoSignature(t *testing.T) {
	const viewers = 1000
	priv, pub := newKey(t, "k", HS256)
	v := newVerifier(t, Options{Keys: []Key{pub}, Memo: viewers})
	raws := make([]string, viewers)
	for i := range raws {
		c := claimsFor("/live/news/")
		c.ID, c.Subject = fmt.Sprintf("%032d", i), fmt.Sprint("viewer", i)
		raws[i] = sign(t, priv, c)
	}
	for round := range 4 {
		for _, raw := range raws {
			if _, err := v.Verify(raw); err != nil {
				t.Fatal(err)
			}
		}
		if got := testutil.ToFloat64(v.metrics.hits); got != float64(round*viewers) {
			t.Fatalf("%v of %d requests cost no signature", got, (round+1)*viewers)
		}
	}
}

// An audience that is a tenth too large does not cost a signature for each request: viewers who
// ask in turn must not push out the one who asks next.
func TestTooManyViewersAreNoCliff(t *testing.T) {
	m := new(memo)
	const most = 512
	fit := most * room / int(verdictCost(key(1e6), new(Claims)))
	missed, asked := 0, 0
	for round := range 12 {
		for i := range fit * 11 / 10 {
			_, _, _, ok := m.get(key(1e6 + i))
			if !ok {
				m.remember(key(1e6+i), most)
			}
			if round >= 4 {
				asked++
				if !ok {
					missed++
				}
			}
		}
	}
	if missed > asked/2 {
		t.Errorf("%d of %d requests cost a signature", missed, asked)
	}
}

// Forgers do not push viewers out: the two are remembered apart.
func TestForgeriesDoNotCrowdOutViewers(t *testing.T) {
	priv, pub := newKey(t, "k", HS256)
	v := newVerifier(t, Options{Keys: []Key{pub}, Memo: 1024})
	raw := sign(t, priv, claimsFor("/"))
	if _, err := v.Verify(raw); err != nil {
		t.Fatal(err)
	}
	for i := range 5000 {
		forged := forge(`{"alg":"HS256","kid":"k"}`, fmt.Sprintf(`{"exp":1,"path":["/%d"]}`, i), func(string) []byte { return make([]byte, 32) })
		if _, err := v.Verify(forged); !errors.Is(err, ErrSignature) {
			t.Fatal(err)
		}
	}
	if _, err := v.Verify(raw); err != nil {
		t.Fatal(err)
	}
	if got := testutil.ToFloat64(v.metrics.hits); got != 1 {
		t.Errorf("%v hits: the viewer's verdict was forgotten", got)
	}
	if _, bytes := v.bad.held(t); bytes > 1024/16*room {
		t.Errorf("bad verdicts take %d bytes", bytes)
	}
}

// A remembered token costs a hash and a look-up and leaves no garbage, good or
// bad: this runs for every segment of every viewer.
func TestRememberedVerdictsDoNotAllocate(t *testing.T) {
	for _, alg := range []Alg{HS256, ES256, EdDSA} {
		priv, pub := newKey(t, "k1", alg)
		v := newVerifier(t, Options{Keys: []Key{pub}})
		raw := sign(t, priv, claimsFor("/live/news/"))
		bad := raw[:len(raw)-9] + "AAAAAAAA" + raw[len(raw)-1:]
		wordy := claimsFor("/live/news/")
		wordy.Subject, wordy.Session = strings.Repeat("s", 1000), strings.Repeat("t", 1000)
		long := sign(t, priv, wordy)
		if _, err := v.Verify(long); err != nil {
			t.Fatal(err)
		}
		if _, err := v.Check(raw, Ask{Now: now, Path: "/live/news/1"}); err != nil {
			t.Fatal(err)
		}
		if n := testing.AllocsPerRun(200, func() {
			if _, err := v.Check(raw, Ask{Now: now, Path: "/live/news/hd/1.m4s"}); err != nil {
				t.Fatal(err)
			}
			if _, err := v.Verify(bad); err == nil {
				t.Fatal("forged token accepted")
			}
			if _, err := v.Verify(long); err != nil {
				t.Fatal(err)
			}
		}); n != 0 {
			t.Errorf("%s: %v allocations a check", alg, n)
		}
	}
}

// One edge checks many viewers at once, and keys may change meanwhile.
func TestVerifierMayBeShared(t *testing.T) {
	priv, pub := newKey(t, "k1", EdDSA)
	var src Source
	src.Store(newVerifier(t, Options{Keys: []Key{pub}, Memo: 64}))
	raws := make([]string, 16)
	for i := range raws {
		raws[i] = sign(t, priv, claimsFor(fmt.Sprintf("/live/%d", i)))
	}
	var wg sync.WaitGroup
	for g := range 4 {
		wg.Go(func() {
			for i := range 200 {
				n := (i + g) % len(raws)
				if _, err := src.Load().Check(raws[n], Ask{Now: now, Path: fmt.Sprintf("/live/%d/x", n)}); err != nil {
					t.Error(err)
				}
				if g == 0 && i%50 == 0 {
					src.Store(newVerifier(t, Options{Keys: []Key{pub}, Memo: 64}))
				}
			}
		})
	}
	wg.Wait()
}

func BenchmarkVerify(b *testing.B) {
	for _, alg := range []Alg{HS256, ES256, EdDSA} {
		priv, pub := newKey(b, "k1", alg)
		v := newVerifier(b, Options{Keys: []Key{pub}})
		raw := sign(b, priv, claimsFor("/live/news/"))
		b.Run(string(alg)+"/examined", func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				if _, _, err := v.examine(raw); err != nil {
					b.Fatal(err)
				}
			}
		})
		b.Run(string(alg)+"/bare", func(b *testing.B) { // the library alone, with fewer checks
			p := jwt.NewParser(jwt.WithValidMethods([]string{string(alg)}), jwt.WithTimeFunc(func() time.Time { return now }))
			b.ReportAllocs()
			for b.Loop() {
				if _, err := p.ParseWithClaims(raw, jwt.MapClaims{}, func(*jwt.Token) (any, error) { return pub.verify, nil }); err != nil {
					b.Fatal(err)
				}
			}
		})
		b.Run(string(alg)+"/remembered", func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				if _, err := v.Check(raw, Ask{Now: now, Path: "/live/news/hd/1.m4s"}); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// BenchmarkKnownViewers is the look-up alone, of viewers who ask in turn.
func BenchmarkKnownViewers(b *testing.B) {
	for _, n := range []int{1000, 200_000} {
		m := new(memo)
		raws := make([]string, n)
		for i := range raws {
			raws[i] = fmt.Sprintf("%0300d", i)
			m.remember(raws[i], n)
		}
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				if _, _, _, ok := m.get(raws[i%n]); !ok {
					b.Fatal("forgotten")
				}
			}
		})
	}
}
