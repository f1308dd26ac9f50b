package pair

import (
	"bytes"
	"context"
	"io"
	"math/rand/v2"
	"testing"

	"weir/internal/transport/spool"
	"weir/origin/internal/channel/live"
)

// Whatever two origins report to each other, their verdicts leave exactly one leader.
func TestVerdictsLeaveOneLeader(t *testing.T) {
	dice := rand.New(rand.NewPCG(1, 25))
	coin := func() bool { return dice.IntN(2) == 0 }
	random := func() Standing {
		s := Standing{Leads: coin(), Current: coin(), Next: 1 + dice.Uint64N(6), Timeline: dice.Uint64N(3), Audience: dice.Uint64N(3)}
		s.Publishes, s.Took, s.Current = s.Leads && coin(), s.Leads && coin(), s.Current || s.Leads
		s.Steady = s.Publishes && coin()
		return s
	}
	for range 20_000 {
		a, b := random(), random()
		began := [2]Standing{a, b}
		for range 3 { // a leader may yield to a follower that has more, which then is elected
			va, vb := Decide(&a, &b, true), Decide(&b, &a, false)
			a.Leads = va == Lead || a.Leads && va != Yield && vb != Depose
			b.Leads = vb == Lead || b.Leads && vb != Yield && va != Depose
		}
		if a.Leads == b.Leads {
			t.Fatalf("%+v: both lead: %v", began, a.Leads)
		}
	}
}

// An encoder that was frozen sends what it has missed at once. Viewers of the other origin have seen that already.
func TestAnEncoderThatHasJustReturnedLosesASplit(t *testing.T) {
	steady := Standing{Leads: true, Publishes: true, Steady: true, Audience: 1, Timeline: 3}
	returned := Standing{Leads: true, Publishes: true, Audience: 9, Timeline: 4}
	if own, other := Decide(&steady, &returned, true), Decide(&returned, &steady, true); own != Depose || other != Yield {
		t.Errorf("the verdicts are %v and %v", own, other)
	}
}

// No bytes make the reader of updates panic, keep memory, or accept parts outside their segment.
func FuzzReadUpdate(f *testing.F) {
	slab := spool.NewSlab(spool.SlabOptions{})
	whole := Segment{Number: 7, Epoch: "e1", Ext: ".m4s", Size: 5, Init: "i", Parts: []live.Part{{To: 2}, {From: 2, To: 5}}, Media: slab.NewBuffer([]byte("media"))}
	u := &Update{Inits: []Init{{"i", []byte{1}}}, Renditions: []RenditionUpdate{{Name: "hd", State: &RenditionState{}, Segments: []Segment{whole}}}}
	r, _, err := u.encode(context.Background())
	if err != nil {
		f.Fatal(err)
	}
	seed, _ := io.ReadAll(r)
	u.Close()
	f.Add(seed)
	f.Add(seed[:len(seed)-1])
	f.Add(bytes.Replace(seed, []byte{0, 2 * 5, 0}, []byte{0, 2 * 4, 0}, 1)) // its size
	f.Add(bytes.Replace(seed, []byte("e1"), []byte(".."), 1))
	f.Fuzz(func(t *testing.T, text []byte) {
		body := bytes.NewReader(text)
		u, size, err := readHead(body)
		if err != nil || size > 1<<20 { // the receiver asks whether it has room
			return
		}
		if err = u.readMedia(body, slab); err == nil {
			for s := range u.segments() {
				if n := len(s.Parts); !s.Gap && s.Media.Size() != s.Size-s.Offset || n > 0 && s.Parts[n-1].To > s.Size || !isWord(s.Epoch, maxEpoch) {
					t.Errorf("%+v was accepted", s)
				}
			}
		}
		u.Close()
		if slab.InUse() != 0 {
			t.Errorf("%d bytes are kept", slab.InUse())
		}
	})
}
