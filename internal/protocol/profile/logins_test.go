package profile

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/protocol/viewerapi"
)

func TestAFloodOfCodesDisplacesNoConfirmedOne(t *testing.T) {
	l := NewLogins()
	l.capacity = 10
	tv := Login{Code: "confirmed", Device: "tv"}
	l.Show(tv)
	l.Confirm(Login{Code: tv.Code, Owner: "ann", Link: []byte("link")})
	for i := range 100 {
		l.Meet(&Meeting{Edge: 1, Shown: []Login{{Code: fmt.Sprint(i)}}})
	}
	if link, _ := l.Show(tv); string(link) != "link" || l.Len() != 10 {
		t.Errorf("%q among %d", link, l.Len())
	}
}

func TestOnlyTheEdgesOfADeviceLearnOfItsLinkUntilTheyHaveReceivedIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := NewLogins()
		f := func(m Meeting, want int) {
			t.Helper()
			if got := l.Meet(&m).Confirmed; len(got) != want {
				t.Errorf("%+v: %+v", m, got)
			}
		}
		tv := []Login{{Code: "code", Device: "tv"}}
		f(Meeting{Edge: 1, Shown: tv}, 0)
		f(Meeting{Edge: 2, Confirmations: []Login{{Code: "code", Owner: "ann", Link: []byte("link")}}}, 0)
		f(Meeting{Edge: 2, Shown: []Login{{Code: "code", Device: "another"}}}, 0)
		f(Meeting{Edge: 1}, 1)
		f(Meeting{Edge: 1}, 1) // the reply was lost
		f(Meeting{Edge: 1, Received: []string{"code", "unknown"}}, 0)
		f(Meeting{Edge: 3, Shown: tv}, 1)
		if l.Confirm(Login{Code: "code", Owner: "bob", Link: []byte("other")}).Accepted {
			t.Error("another subscriber has confirmed it too")
		}
		time.Sleep(CodeLife + time.Second)
		if l.Len() > 0 || len(l.news) > 0 {
			t.Error("after its end:", l.byCode, l.news)
		}
	})
}

func TestARowLosesOnlyTheHashOfItsPIN(t *testing.T) {
	const name = `"lock":{"hash":"`
	h := Household{Profiles: map[string]Profile{Main: {Details: Details{ProfileFields: viewerapi.ProfileFields{Name: name}}}},
		Lock: Lock{Hash: "secret", Set: 7}}
	row := h.Encode()
	got, err := Stored{WithoutPIN(row), nil}.Decode()
	if err != nil || got.Lock != (Lock{Set: 7}) || got.Profiles[Main].Details.Name != name || !strings.Contains(string(row), "secret") {
		t.Errorf("%+v of %s: %v", got, row, err)
	}
}
