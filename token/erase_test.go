package token

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// A removed subscriber has had the name of a token's subject, who stays shut out until the operator lifts that.
func TestAnErasedRevocationHoldsAndItsSubjectNeverReturns(t *testing.T) {
	const name = "Zoltana: 2nd"
	v := Viewer{Issuer: "shop", Subject: name, Session: "s1"}
	for _, named := range []Revocation{
		Block{Kind: OfAccount, Value: name}.Revocation(blockedAt, time.Hour),
		Block{Kind: OfDevice, Value: v.Device().String(), Subject: name}.Revocation(blockedAt, time.Hour),
		{By: BySubject, Value: name, Before: blockedAt, Made: blockedAt, Until: blockedAt.Add(time.Hour)},
	} {
		erased := named.Erased()
		if named.Subject() != name || erased.Subject() != "" || erased.Erased() != erased {
			t.Errorf("%+v becomes %+v", named, erased)
		}
		for _, lift := range []Revocation{named, erased} {
			var r Revocations
			refuses := func(v Viewer) bool {
				return r.BlocksViewer(&v, blockedAt) || r.Reaches(&Claims{Subject: v.Subject}, blockedAt)
			}
			for i, x := range []Revocation{named, erased, named, erased} {
				if news, err := r.Keep(x, blockedAt); news != (i < 2) || err != nil || !refuses(v) || refuses(Viewer{Subject: "bob"}) {
					t.Errorf("copy %d of %s: news %t, %v, refused %t", i, named.Value, news, err, refuses(v))
				}
			}
			if all := fmt.Sprint(r.All(blockedAt)); strings.Contains(all, name) || !r.HasErased(&named) || !r.Has(named.By, named.Value) {
				t.Errorf("the set has %s", all)
			}
			lift.Before = time.Time{}
			lift, _ = r.Next(lift, blockedAt)
			if _, err := r.Keep(lift, blockedAt); err != nil || refuses(v) {
				t.Errorf("it holds after a lift of %s: %v", lift.Value, err)
			}
		}
	}
}
