package profile

import (
	"net/netip"
	"slices"
	"testing"

	"weir/internal/protocol/subscriber"
)

func TestAPlaceComparesOnlyWithThoseOfItsSubscriberAndSecret(t *testing.T) {
	keys := subscriber.NewKeys("a secret")
	place := func(address string) Place { return PlaceOf(keys, "7 ann", netip.MustParseAddr(address), "BR") }
	f := func(a, b Place, sameRange, sameNetwork bool) {
		t.Helper()
		if !a.IsKnown() || (a.Range == b.Range) != sameRange || (a.Network == b.Network) != sameNetwork {
			t.Error(a, b)
		}
	}
	f(place("192.0.2.7"), place("::ffff:192.0.2.200"), true, true)
	f(place("192.0.2.7"), place("192.0.3.7"), true, false)
	f(place("192.0.2.7"), place("192.1.2.7"), false, false)
	f(place("2001:db8:1:1::1"), place("2001:db8:1:2::2"), true, true)
	f(place("2001:db8:1::1"), place("2001:db8:2::1"), true, false)

	home := netip.MustParseAddr("192.0.2.7")
	f(place("192.0.2.7"), PlaceOf(subscriber.NewKeys(keys.Successor()), "7 ann", home, ""), true, true)
	f(place("192.0.2.7"), PlaceOf(subscriber.NewKeys("another"), "7 ann", home, ""), false, false)
	f(place("192.0.2.7"), PlaceOf(keys, "7 bob", home, ""), false, false)
	if p := PlaceOf(keys, "7 ann", netip.Addr{}, "BR"); p != (Place{}) || p.Label() != "" {
		t.Error("without an address:", p)
	}
}

// The row has the 16 numbers of an event that release 1.1 has stored.
func TestARowWithoutPlacesNeitherDoublesAPlaybackNorErasesItsPlace(t *testing.T) {
	old, err := Unpack([]byte("\x01\x03\x0a/live/news\x02tv\x00\x01\x10\x00\x00\x01\x02\x02\x05\x04\x00\x00\x00\x00\x00\x00\x01\x00\x00"))
	want := Activity{{Topic: Topic{Title: "/live/news", Device: "tv"}, At: 5, Until: 9, Ended: true}}
	if err != nil || !slices.Equal(old, want) {
		t.Fatal(old, err)
	}
	want[0].Place = Place{Country: "NZ", Family: 4, Range: 1, Network: 2}
	for _, until := range []int64{6, 9} {
		own := slices.Clone(want)
		own[0].Until = until
		if !slices.Equal(own.Merge(old), want) || !slices.Equal(old.Merge(own), want) {
			t.Error(own.Merge(old), old.Merge(own))
		}
	}
}
