package limit

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"testing"
	"time"
)

// A passwordChecker checks passwords as an edge does. Each name has the password "right".
type passwordChecker struct {
	*Guesses
	now time.Time
}

func newPasswordChecker(clients *Clients) *passwordChecker {
	return &passwordChecker{NewGuesses(clients, start), start}
}

// try reports whether a password was checked.
func (d *passwordChecker) try(client netip.Addr, player, name, password string) bool {
	x := Guess{client, player, name, password}
	switch {
	case d.Wait(x, d.now) > 0:
		return false
	case password == "right":
		d.Right(x, d.now)
	default:
		d.Wrong(x, d.now)
	}
	return true
}

// A plainBucket is a documented limit, which forgives nothing.
type plainBucket struct{ full time.Time }

func (b *plainBucket) admits(now time.Time, burst int, each time.Duration) bool {
	if b.full.Before(now) {
		b.full = now
	}
	b.full = b.full.Add(each)
	return b.full.Sub(now) <= time.Duration(burst)*each
}

// A guesser owns accounts, mistypes their passwords on purpose, changes their address within a /64, and has neighbours who
// log in. A limit that knows nothing of logins would have admitted each of their guesses too.
func TestLoginsEarnAGuesserNothing(t *testing.T) {
	pauses := []time.Duration{0, 0, 0, 300 * time.Millisecond, 5 * time.Second, 40 * time.Second, 3 * time.Minute}
	for seed := range uint64(10) {
		random, d := rand.New(rand.NewPCG(seed, 1)), newPasswordChecker(nil)
		var all plainBucket
		var atVictim plainBucket
		attempts, guesses := 0, 0
		for range 300 {
			action := random.IntN(6)
			for range 1 + random.IntN(80) {
				attempts++
				client := netip.AddrFrom16([16]byte{0x20, 0x01, 0xd, 0xb8, 15: byte(attempts)})
				fresh, own := fmt.Sprint("n", attempts), fmt.Sprint("own", random.IntN(8))
				isGuess := false
				switch action {
				case 0:
					isGuess = d.try(client, "script", "victim", fresh)
					if isGuess && !atVictim.admits(d.now, 10, 10*time.Second) {
						t.Fatalf("seed %d: attempt %d guesses at one name too fast", seed, attempts)
					}
				case 1:
					isGuess = d.try(client, "script", fresh, "123456")
				case 2:
					d.try(client, "script", own, fresh)
				case 3:
					d.try(client, "script", own, "right")
					d.try(client, fresh, own, "right")
				case 4:
					d.try(client, "tv", fresh, "typo")
					d.try(client, "tv", fresh, "right")
				case 5:
					d.try(client, "tv", "victim", "right")
				}
				if !isGuess {
					continue
				}
				guesses++
				if !all.admits(d.now, 60, time.Second) {
					t.Fatalf("seed %d: attempt %d guesses too fast", seed, attempts)
				}
			}
			d.now = d.now.Add(pauses[random.IntN(len(pauses))])
		}
		if guesses < 200 {
			t.Errorf("seed %d: only %d guesses were checked, which shows nothing", seed, guesses)
		}
	}
}

// Time has paid these typos off, so their correction returns nothing.
func TestTyposCannotBeSavedUp(t *testing.T) {
	d, client := newPasswordChecker(nil), addr("192.0.2.1")
	for i := range 40 {
		d.try(client, "script", fmt.Sprint("own", i%5), fmt.Sprint(i))
	}
	d.now = d.now.Add(40 * time.Second)
	checked := 0
	for i := range 200 {
		if d.try(client, "script", fmt.Sprint("other", i), "123456") {
			checked++
		}
		if i >= 100 && !d.try(client, "script", fmt.Sprint("own", i%5), "right") {
			t.Fatal("a correction is refused")
		}
	}
	if checked != 57 {
		t.Errorf("%d guesses were checked, want 57", checked)
	}
}

// Some tens of customers at a time are typing their password again, in any order. Nobody is refused.
func TestCorrectedTyposSlowNoNeighbour(t *testing.T) {
	for seed := range uint64(5) {
		random, d, client := rand.New(rand.NewPCG(seed, 2)), newPasswordChecker(nil), addr("192.0.2.1")
		var typing []string
		f := func(name, password string) {
			t.Helper()
			if !d.try(client, "tv", name, password) {
				t.Fatalf("seed %d: %s is refused", seed, name)
			}
		}
		for i := range 3000 {
			d.now = d.now.Add(time.Duration(random.IntN(20)) * time.Millisecond)
			name := fmt.Sprint("fan", i)
			if random.IntN(4) > 0 {
				f(name, "right")
				continue
			}
			f(name, "typo")
			typing = append(typing, name)
			if len(typing) > 40 {
				at := random.IntN(len(typing))
				f(typing[at], "right")
				typing = append(typing[:at], typing[at+1:]...)
			}
		}
	}
}

// A hundred apps keep the password that their owners have replaced.
func TestWhatWasRightIsNoGuess(t *testing.T) {
	d, client := newPasswordChecker(nil), addr("192.0.2.1")
	for i := range 100 {
		x := Guess{client, "tv", fmt.Sprint("fan", i), "former"}
		d.Right(x, start)
		d.Wrong(x, start)
		if !d.try(client, "tv", fmt.Sprint("new", i), "right") {
			t.Fatalf("the address is slowed after %d apps", i)
		}
	}
}

// Logins earn no guess at a link, and neither bucket is spent by what the other counts.
func TestLinksAreLimitedApartFromPasswords(t *testing.T) {
	d, client := newPasswordChecker(nil), addr("192.0.2.1")
	for i := range 100 {
		d.try(client, "script", fmt.Sprint("fan", i), "123456")
	}
	f := func(from, to int, after time.Duration, want int) {
		t.Helper()
		d.now = start.Add(after)
		checked := 0
		for i := from; i < to; i++ {
			if d.WrongLink(client, fmt.Sprint(i), d.now) == 0 {
				checked++
			}
			if !d.try(client, "script", "fan0", "right") {
				t.Fatalf("%d wrong links slow a password", i)
			}
		}
		if checked != want {
			t.Errorf("%d of the links from %d to %d were checked, want %d", checked, from, to, want)
		}
	}
	f(0, 2000, 0, 60)
	f(0, 10, 0, 10) // repetitions
	if d.WrongLink(addr("192.0.2.2"), "new", start) > 0 {
		t.Error("a guesser slows another address")
	}
	f(2000, 4000, 5*time.Second, 5)
	if !d.try(client, "tv", "ann", "right") {
		t.Error("wrong links slow the login of a new device")
	}
}

func TestASharedAddressIsLimitedOnlyAtEachName(t *testing.T) {
	d, client := newPasswordChecker(New(Rules{Exempt: prefixes("192.0.2.0/24")})), addr("192.0.2.1")
	atOne := 0
	for i := range 2000 {
		name := fmt.Sprint("fan", i)
		if !d.try(client, "tv", name, "typo") || d.WrongLink(client, name, start) > 0 {
			t.Fatalf("attempt %d is refused", i)
		}
		if d.try(client, "tv", "ann", name) {
			atOne++
		}
	}
	if atOne != 10 {
		t.Errorf("%d guesses at one name were checked", atOne)
	}
}

func TestTheListsOfTyposAreBounded(t *testing.T) {
	d := newPasswordChecker(nil)
	for i := range 2 * maxTypoLists {
		client := netip.AddrFrom4([4]byte{10, 0, byte(i >> 8), byte(i)})
		d.try(client, "tv", "ann", "typo")
		d.try(client, "tv", "bob", "typo")
	}
	client := addr("192.0.2.1")
	for i := range 1000 {
		d.Wrong(Guess{Client: client, Name: fmt.Sprint(i)}, start.Add(time.Duration(i)*100*time.Millisecond))
	}
	longest := len(d.typos.typists[d.address(Guess{Client: client})])
	if len(d.typos.typists) != maxTypoLists || longest == 0 || longest > guessesOfAddress.Burst+overdraft {
		t.Errorf("%d lists, of which the longest has %d", len(d.typos.typists), longest)
	}
}
