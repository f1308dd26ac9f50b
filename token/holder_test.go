package token

import (
	"testing"
	"time"
)

// A watermark follows from the holder, so two customers with one holder could not be told apart.
func TestTokensHaveOneHolderOnlyForOneAccountOrOneLink(t *testing.T) {
	now := time.Unix(2e9, 0)
	link := func(id string) Claims { return Claims{ID: id, Subject: "John", KeyID: "links", IssuedAt: now} }
	groups := [][]Claims{
		{{Issuer: "shop", Subject: "1001", ID: "a", KeyID: "old"}, {Issuer: "shop", Subject: "1001", ID: "b", KeyID: "new"},
			{Issuer: "edge", Subject: "1001", KeyID: "links", Root: Root{KeyID: "old", Issuer: "shop"}}},
		{{Issuer: "reseller", Subject: "1001"}},
		{{KeyID: "one", Subject: "1001"}, {KeyID: "one", Subject: "1001", Session: "tv"}},
		{{KeyID: "two", Subject: "1001"}},
		{{Issuer: "shop", ID: "1001"}},
		{{Issuer: "reseller", ID: "1001"}},
		{link(NewLinkID())},
		{link(NewLinkID())},
		{link("an account's own"), link("0123456789AB")},
		{{KeyID: "one", Expires: now}},
		{{KeyID: "one", Expires: now.Add(time.Second)}},
		{{KeyID: "one", Expires: now, Session: "tv"}},
		{{KeyID: "one", Expires: now, Signed: Signed{Renew: time.Minute}}, {KeyID: "one", Expires: now.Add(time.Hour), Signed: Signed{Renew: time.Minute}}},
	}
	groupOf := map[Holder]int{}
	for i, group := range groups {
		for _, c := range group {
			if j, known := groupOf[c.Holder()]; known && j != i || c.Holder() != group[0].Holder() {
				t.Errorf("%+v of group %d is also of group %d, or not that of its group", c.Holder(), i, j)
			}
			groupOf[c.Holder()] = i
		}
	}
}

func TestTheHolderOfATokenIsReadWithoutItsKey(t *testing.T) {
	key, err := ParseKey("k1", HS256, []byte("raw:0123456789abcdef0123456789abcdef"))
	if err != nil {
		t.Fatal(err)
	}
	v, err := New(Options{Keys: []Key{key}})
	if err != nil {
		t.Fatal(err)
	}
	raw, err := Sign(key, Claims{Expires: time.Unix(2e9, 0), Paths: []string{"/live/"}})
	if err != nil {
		t.Fatal(err)
	}
	verified, err := v.Read(raw)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := HolderOf(raw); got != verified.Holder() || got.ID == "" {
		t.Errorf("the holder is %+v, and for an edge %+v: %v", got, verified.Holder(), err)
	}
}
