package subscriber

import (
	"encoding/binary"
	"fmt"
	"sync"
	"testing"
)

// Keys use an HMAC again, and nothing of one code may reach the next.
func TestCodesAreTheSameInAnyOrderAndAtOnce(t *testing.T) {
	k := NewKeys("a secret")
	var all sync.WaitGroup
	for worker := range 4 {
		all.Go(func() {
			for i := range 200 {
				h := k.Hash(fmt.Sprint(worker), fmt.Sprint(i))
				if got, want := k.Code(h), Code(binary.BigEndian.Uint64(mac(k.link, h[:]))); got != want {
					t.Errorf("%x has the code %x, want %x", h, got, want)
				}
			}
		})
	}
	all.Wait()
}

func TestOnlyPlainNamesAreTheirOwnKeys(t *testing.T) {
	for name, key := range map[string]string{"": "", "ann@[`z{": "ann@[`z{", "Ann": "ann", "liZ": "liz", "zoe\u0308": "zo\u00eb", "\u212a": "k"} {
		if Fold(name) != key || IsPlain([]byte(name)) != (name == key) {
			t.Errorf("%q has the key %q, want %q", name, Fold(name), key)
		}
	}
}
