package token

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"
)

func revoke(by RevokedBy, value string, before, made time.Time) Revocation {
	return Revocation{By: by, Value: value, Before: before, Until: now.Add(24 * time.Hour), Made: made}
}

// Whoever is thrown out gets nothing from the next request on, also with a token that was
// seen a thousand times; everybody else, and he with a new one, plays on.
func TestRevokedTokensAreRefused(t *testing.T) {
	priv, pub := newKey(t, "k", EdDSA)
	f := func(x Revocation, reached bool) {
		t.Helper()
		r := &Revocations{}
		v := newVerifier(t, Options{Keys: []Key{pub}, Revoked: r})
		c := claimsFor("/")
		c.Session, c.IssuedAt = "m", now
		mine, other, fresh := sign(t, priv, c), sign(t, priv, Claims{ID: "j2", Subject: "s2", Session: "m2", Issuer: "club", Expires: now.Add(time.Hour), Paths: c.Paths}), c
		fresh.IssuedAt = now.Add(time.Minute)
		is := func(want error, raw string) {
			t.Helper()
			for range 2 {
				if _, err := v.Check(raw, Ask{Now: now, Path: "/x"}); !errors.Is(err, want) {
					t.Errorf("%+v: %v, want %v", x, err, want)
				}
			}
		}
		is(nil, mine)
		if news, err := r.Add(x, now); !news || err != nil {
			t.Fatal(news, err)
		}
		want := ErrRevoked
		if !reached {
			want = nil
		}
		is(want, mine)
		is(nil, other)
		if x.By != ByToken { // that one is not good whatever it says of its age
			is(nil, sign(t, priv, fresh))
		}
		v = newVerifier(t, Options{Keys: []Key{pub}, Revoked: r}) // keys were changed
		is(want, mine)
		x.Before, x.Made = time.Time{}, x.Made.Add(time.Second)
		if _, err := r.Add(x, now); err != nil {
			t.Fatal(err)
		}
		is(nil, mine)
	}
	soon := now.Add(time.Second)
	f(revoke(ByToken, "j", soon, now), true)
	f(revoke(BySession, "m", soon, now), true)
	f(revoke(BySubject, "s", soon, now), true)
	f(revoke(ByIssuer, "shop", soon, now), true)
	f(revoke(BySubject, "s", now, now), false) // signed in that very second, or after it
	f(revoke(BySubject, "j", soon, now), false)
	f(revoke(ByToken, "J", soon, now), false)
}

// A token that does not say when it was signed may be an old one.
func TestATokenWithoutADateIsRevokedToo(t *testing.T) {
	r := &Revocations{}
	_, _ = r.Add(revoke(BySubject, "s", now.Add(-time.Hour), now), now)
	if !r.Reaches(&Claims{Subject: "s"}, now) || r.Reaches(&Claims{Subject: "s", IssuedAt: now}, now) || r.Reaches(&Claims{}, now) {
		t.Error("the wrong ones")
	}
}

// Edges hear of revocations in any order, and more than once: they agree in the end.
func TestTheLatestRevocationCounts(t *testing.T) {
	a := revoke(BySubject, "s", now, now)
	b := revoke(BySubject, "s", time.Time{}, now.Add(time.Second))
	for _, order := range [][]Revocation{{a, b}, {b, a}, {b, a, b, a}} {
		r := &Revocations{}
		for _, x := range order {
			_, _ = r.Add(x, now)
		}
		if all := r.All(now); len(all) != 1 || !all[0].Before.IsZero() {
			t.Errorf("%+v", all)
		}
	}
}

// Nobody has to look for a revocation that is over, also if none is ever made again.
func TestARevocationEndsByItself(t *testing.T) {
	r := &Revocations{}
	_, _ = r.Add(revoke(BySubject, "s", now, now), now)
	c := &Claims{Subject: "s"}
	if !r.Reaches(c, now.Add(23*time.Hour)) || r.Reaches(c, now.Add(24*time.Hour)) {
		t.Error("it does not end when it says")
	}
}

// Whoever revokes is obeyed, also by edges whose clocks are ahead, and undoes no more than he
// says.
func TestWhoRevokesLastIsObeyed(t *testing.T) {
	r := &Revocations{}
	next := func(x Revocation) Revocation {
		t.Helper()
		x, err := r.Next(x, now)
		if err != nil {
			t.Fatal(err)
		}
		if news, err := r.Add(x, now); !news || err != nil {
			t.Fatalf("%+v changes nothing: %v", x, err)
		}
		return x
	}
	c := &Claims{Subject: "s", IssuedAt: now.Add(-time.Minute)}
	long := revoke(BySubject, "s", now, now.Add(20*time.Second)) // by a clock that is ahead
	long.Until = now.AddDate(1, 0, 0)
	next(long)
	lift := next(revoke(BySubject, "s", time.Time{}, now))
	if r.Reaches(c, now) || !lift.Until.Equal(long.Until) {
		t.Errorf("lifted: %+v", lift)
	}
	next(revoke(BySubject, "s", now, now))
	if !r.Reaches(c, now) {
		t.Error("not revoked again")
	}
	if x := next(revoke(BySubject, "s", now.Add(-time.Hour), now)); !r.Reaches(c, now) {
		t.Errorf("tokens are good again: %+v", x)
	}
}

// What is over is forgotten, and more than there may be are refused rather than others dropped.
func TestRevocationsAreBounded(t *testing.T) {
	r := &Revocations{}
	for i := range MaxRevocations {
		if _, err := r.Add(revoke(ByToken, fmt.Sprint(i), now, now), now); err != nil {
			t.Fatal(i, err)
		}
	}
	one := revoke(ByToken, "one more", now, now)
	if _, err := r.Add(one, now); !errors.Is(err, ErrFull) {
		t.Error(err)
	}
	if _, err := r.Next(one, now); !errors.Is(err, ErrFull) {
		t.Error(err)
	}
	if _, err := r.Add(revoke(ByToken, "7", now, now.Add(time.Second)), now); err != nil {
		t.Error("a known one cannot be changed:", err)
	}
	later := now.Add(25 * time.Hour)
	one.Until = later.Add(time.Hour)
	if _, err := r.Add(one, later); err != nil || len(r.All(later)) != 1 || len(r.all) != 1 {
		t.Errorf("%v, %d left", err, len(r.all))
	}
	if news, _ := r.Add(revoke(ByToken, "over", now, now), later); news {
		t.Error("one that is over counts")
	}
}

// A clock jumps ahead while the edge runs, and is set right: a token that was checked meanwhile is refused again.
func TestRevocationsOutlastAFastClock(t *testing.T) {
	r, c, ahead := &Revocations{}, &Claims{Subject: "s"}, now.AddDate(0, 0, 30)
	_, _ = r.Add(revoke(BySubject, "s", now, now), now)
	_, _ = r.Add(revoke(BySubject, "late", now, now), ahead)
	if r.Reaches(c, ahead) {
		t.Error("it has not ended")
	}
	if !r.Reaches(c, now) || !r.Reaches(&Claims{Subject: "late"}, now) {
		t.Errorf("they play again: %+v", r.All(now))
	}
}

// Nothing tells when the tokens of an old revocation expire.
func TestOnlyLiftedRevocationsGiveWay(t *testing.T) {
	r := &Revocations{}
	open := func(value string, made time.Time) Revocation {
		return Revocation{By: ByToken, Value: value, Before: made, Made: made, Until: made.Add(LongestRevocation)}
	}
	for i := range MaxRevocations {
		_, _ = r.Add(open(fmt.Sprint(i), now), now)
	}
	later := now.AddDate(5, 0, 0)
	if _, err := r.Next(open("new", later), later); !errors.Is(err, ErrFull) || r.HasRoom(1, later) {
		t.Errorf("after five years: %v", err)
	}
	lifted := open("7", later)
	lifted.Before = time.Time{}
	_, _ = r.Add(lifted, later)
	if !r.HasRoom(1, later) || r.HasRoom(2, later) {
		t.Error("a lifted one does not count as room for one")
	}
	if news, err := r.Add(open("new", later), later); !news || err != nil || r.Dropped() != 1 {
		t.Errorf("%v, %v, %d dropped", news, err, r.Dropped())
	}
	for id, want := range map[string]bool{"new": true, "0": true, "7": false} {
		if r.Reaches(&Claims{ID: id}, later) != want {
			t.Errorf("%s is revoked: %v", id, !want)
		}
	}
}

func TestRevocationsThatAreNone(t *testing.T) {
	good := revoke(BySubject, "s", now, now)
	if err := good.Check(); err != nil {
		t.Error(err)
	}
	for _, change := range []func(*Revocation){
		func(x *Revocation) { x.By = "" },
		func(x *Revocation) { x.By = "jti" },
		func(x *Revocation) { x.Value = "" },
		func(x *Revocation) { x.Value = strings.Repeat("s", 513) },
		func(x *Revocation) { x.Value = "\xff" },
		func(x *Revocation) { x.Until = time.Time{} },
		func(x *Revocation) { x.Made = time.Time{} },
		func(x *Revocation) { x.Until = now.AddDate(11, 0, 0) },
		func(x *Revocation) { x.Before = time.Date(9999, 12, 31, 0, 0, 0, 0, time.UTC) },
	} {
		x := good
		change(&x)
		if err := x.Check(); err == nil {
			t.Errorf("%+v is accepted", x)
		}
	}
}

// Requests and operators meet: run with -race.
func TestRevokingWhileOthersPlay(t *testing.T) {
	priv, pub := newKey(t, "k", EdDSA)
	r := &Revocations{}
	v := newVerifier(t, Options{Keys: []Key{pub}, Revoked: r})
	raw := sign(t, priv, claimsFor("/"))
	var all sync.WaitGroup
	for i := range 8 {
		all.Go(func() {
			for j := range 200 {
				if _, err := v.Check(raw, Ask{Now: now, Path: "/x"}); err != nil {
					t.Error(err)
				}
				if i == 0 {
					_, _ = r.Add(revoke(ByToken, fmt.Sprint(j), now, now), now)
				}
			}
		})
	}
	all.Wait()
	_, _ = r.Add(revoke(ByToken, "j", now, now), now)
	if _, err := v.Check(raw, Ask{Now: now, Path: "/x"}); !errors.Is(err, ErrRevoked) {
		t.Error(err)
	}
}
