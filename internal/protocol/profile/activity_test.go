package profile

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// someEvent draws from so few values that versions of one event, ties and full bounds are frequent.
func someEvent(r *rand.Rand) Event {
	at := r.Int64N(20)
	return Event{Topic: Topic{Kind: Kind(r.IntN(int(Kinds))), Title: fmt.Sprint("/live/", r.IntN(3)), CatchUp: r.IntN(2) == 0, Device: "tv"},
		Edge: fmt.Sprint("edge", r.IntN(2)), At: at, Until: at + r.Int64N(4), Count: r.Int64N(2), Ended: r.IntN(2) == 0, Reports: r.IntN(2) == 0,
		Seldom: r.IntN(2) == 0, Start: r.Int64N(2), Stalled: r.Int64N(2), Stalls: r.Int64N(2), Errors: r.Int64N(2),
		Place: []Place{{}, {Family: 4, Range: 1, Network: 0xff00}, {Country: "NZ", Family: 6, Range: 0xffff}}[at%3]}
}

func TestActivityMergesLateTwiceAndInAnyOrder(t *testing.T) {
	for seed := range uint64(30) {
		r := rand.New(rand.NewPCG(seed, 0))
		var all Activity
		for range 1 + r.IntN(900) {
			all = append(all, someEvent(r))
		}
		want := Activity(nil).Merge(all)
		all = append(all, all[:r.IntN(len(all))]...)
		r.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
		var pair [2]Activity
		for batch := range slices.Chunk(all, 1+r.IntN(30)) {
			to := r.IntN(2)
			pair[to] = pair[to].Merge(batch)
			if r.IntN(5) == 0 {
				pair[1-to] = pair[1-to].Merge(pair[to])
			}
		}
		got, err := Unpack(pair[0].Merge(pair[1]).Pack())
		if err != nil || !slices.Equal(got, want) || !bytes.Equal(pair[1].Merge(pair[0]).Pack(), want.Pack()) {
			t.Fatalf("seed %d: %d events, want %d: %v", seed, len(got), len(want), err)
		}
	}
}

func TestNoKindOfEventDisplacesAnother(t *testing.T) {
	a := Activity{{Topic: Topic{Kind: Played}}, {Topic: Topic{Kind: Refused}}}
	for i := range int64(500) {
		a = a.Merge(Activity{{Topic: Topic{Kind: LoginFailed}, At: 1 + i, Until: 1 + i}})
	}
	if len(a) != 12 || a[0].At != 500 || a[10].Kind != Refused || a[11].Kind != Played {
		t.Error(a)
	}
}

// Edges fill their batches by the constants.
func TestPackedActivityIsNoLargerThanPromised(t *testing.T) {
	var a Activity
	for i := range maxEvents {
		text := func(field int) string { return fmt.Sprintf("%0*d", MaxText, 4*i+field) }
		a = append(a, Event{Topic: Topic{Title: text(0), Device: text(1), Reason: text(2)}, Edge: text(3), At: -1, Until: -2,
			Count: -1, Start: -1, Stalled: -1, Stalls: -1, Errors: math.MinInt64, Place: Place{Country: "BR", Family: 4, Network: uint16(i)}})
	}
	if packed := a.Pack(); len(packed) > PackedFrame+len(a)*(PackedEvent+4*MaxText) {
		t.Error(len(packed))
	}
}

func TestAClientsTextBecomesOneShortLine(t *testing.T) {
	if got := Printable("<b>\x1b[2J\n\u202e\xff" + strings.Repeat("ä", 200)); !strings.HasPrefix(got, "<b>?[2J??ä") || !strings.HasSuffix(got, "ä") || len(got) > MaxText {
		t.Errorf("%q", got)
	}
}

func FuzzUnpack(f *testing.F) {
	packed := Activity{someEvent(rand.New(rand.NewPCG(1, 1)))}.Pack()
	for size := range len(packed) + 1 {
		f.Add(packed[:size])
	}
	f.Add([]byte("\x01\xff\xff\xff\xff\x0f"))
	f.Add([]byte("\x01\x00\x01\x02\x00\x07"))
	f.Fuzz(func(t *testing.T, packed []byte) {
		a, err := Unpack(packed)
		if err != nil {
			return
		}
		a = a.Merge(nil)
		if again, err := Unpack(a.Pack()); err != nil || !slices.Equal(again, a) {
			t.Error(a, again, err)
		}
	})
}
