package config

import (
	"os"
	"reflect"
	"testing"
)

// deploy/serve.yaml is the source of the reference: it states the real defaults, and its examples are values that weir takes.
func TestTheManualOfServeIsTheCode(t *testing.T) {
	const file = "../../deploy/serve.yaml"
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	read := func(text []byte) *Serve {
		c, s := defaultServe(), newSource(file)
		s.root = reflect.TypeFor[Serve]()
		decode(text, c, s)
		if s.err() != nil {
			t.Error(s.err())
		}
		return c
	}
	if !reflect.DeepEqual(read(text), defaultServe()) {
		t.Errorf("%s differs from the defaults in the code", file)
	}
	read(commentedKey.ReplaceAll(text, []byte("$1$2")))
}
