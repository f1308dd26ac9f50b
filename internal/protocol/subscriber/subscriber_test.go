package subscriber

import (
	"bytes"
	"errors"
	"io"
	"math"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
)

// Stored hashes and links that customers have typed must work with every later release.
func TestHashesAndLinksNeverChange(t *testing.T) {
	k := NewKeys("a secret of subscribers")
	if got := k.ID() + " " + k.Code(k.Hash("Ann", "hunter2")).Text(); got != "71ff0ac6 ruzpwmdzeaezaw" {
		t.Error(got)
	}
}

func TestAPasswordWorksOnlyWithItsNameAndItsSecret(t *testing.T) {
	k := NewKeys("one")
	h := k.Hash("Ann", "secret")
	if !k.Verify("aNN", "secret", h) {
		t.Error("the case of the name counts")
	}
	if k.Hash("ZOË", "é") != k.Hash("zoe\u0308", "e\u0301") {
		t.Error("the spelling of accents counts")
	}
	if k.Verify("ann", "Secret", h) || k.Verify("bob", "secret", h) || k.Verify("anns", "ecret", h) || NewKeys("two").Verify("ann", "secret", h) {
		t.Error("another password, name or secret works")
	}
	if k.Code(h) == NewKeys("two").Code(h) {
		t.Error("the link does not need the secret")
	}
}

func TestCodesAreReadInEitherCase(t *testing.T) {
	for _, c := range []Code{0, 23, 1 << 40, math.MaxUint64} {
		if got, ok := ParseCode(strings.ToUpper(c.Text())); !ok || got != c {
			t.Errorf("%s: %d, %v", c.Text(), got, ok)
		}
	}
	for _, text := range []string{"", "aaaaaaaaaaaaa", "aaaaaaaaaaaaal", "aaaaaaaaaaaaa1", "zzzzzzzzzzzzzz"} {
		if _, ok := ParseCode(text); ok {
			t.Errorf("%q is a code", text)
		}
	}
	if p := NewPassword(); len(p) != 10 || strings.Trim(p, letters) != "" || p == NewPassword() {
		t.Errorf("the password %q", p)
	}
}

var batch = []Change{
	{Op: Reset},
	{Op: SetPackage, Package: Package{Name: "basic", Channels: []string{"news"}, Series: []string{"Caminandes"}}},
	{Op: SetSubscriber, Subscriber: Subscriber{"Zoë", Hash{1, 15: 2}, 3, 4, []string{"basic", "sport"}, 5, 6, 7, true}},
	{Op: RemoveSubscriber, Name: "bob"},
	{Op: RemovePackage, Name: "sport"},
	{Op: Commit, Cursor: "1-2"},
}

func encode(all []Change) (text []byte) {
	for _, c := range all {
		text = c.Append(text)
	}
	return text
}

func TestAFeedIsReadAsItWasWritten(t *testing.T) {
	text, i := append([]byte("?\x03new"), encode(batch)...), 0 // a later release may send frames of other kinds
	for c, err := range Decode(bytes.NewReader(text)) {
		if diff := cmp.Diff(&batch[i], c, cmpopts.EquateEmpty()); err != nil || diff != "" {
			t.Fatal(err, diff)
		}
		i++
	}
	var last error
	for _, last = range Decode(bytes.NewReader(text[:len(text)-1])) {
	}
	if i != len(batch) || !errors.Is(last, io.ErrUnexpectedEOF) {
		t.Errorf("%d changes, and of a feed that is cut off: %v", i, last)
	}
}

func FuzzDecode(f *testing.F) {
	f.Add(encode(batch))
	f.Fuzz(func(t *testing.T, text []byte) {
		for c, err := range Decode(bytes.NewReader(text)) {
			if err != nil {
				return
			}
			for again, err := range Decode(bytes.NewReader(c.Append(nil))) {
				if diff := cmp.Diff(c, again, cmpopts.EquateEmpty()); err != nil || diff != "" {
					t.Fatal(err, diff)
				}
			}
		}
	})
}
