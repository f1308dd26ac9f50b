package subscriber

import (
	"strings"
	"testing"
)

// A child can neither raise their limit nor read the subscriber's link out of their own.
func TestAChildsCodeHidesAndBindsWhatItSays(t *testing.T) {
	k := NewKeys("a secret")
	parent, child := k.Code(k.Hash("ann", "pw")), Child{[4]byte{1, 2, 3, 4}, 12, true}
	text := k.ChildCode(parent, child)
	if p, c, ok := NewKeys(k.Successor()).OpenChildCode(strings.ToUpper(text)); !ok || p != parent || c != child || !IsCode(text) {
		t.Fatal(p, c, ok)
	}
	if _, _, ok := NewKeys("another").OpenChildCode(text); ok || strings.Contains(text, parent.Text()[4:10]) {
		t.Error("the code can be read without the secret")
	}
	if string(NewKeys(k.Successor()).Sum("pin", "4711")) != string(k.Sum("pin", "4711")) {
		t.Error("a new secret changes PINs")
	}
	for i := range text {
		for _, letter := range letters {
			other := text[:i] + string(letter) + text[i+1:]
			if _, _, ok := k.OpenChildCode(other); ok != (other == text) {
				t.Errorf("%s: %t", other, ok)
			}
		}
	}
}
