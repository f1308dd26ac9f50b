package operators

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"net/http"
	"net/netip"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"golang.org/x/crypto/argon2"
	"golang.org/x/text/unicode/norm"

	"weir/internal/protocol/api"
	"weir/internal/transport/limit"
)

// The length of a password, in characters.
const (
	minPassword = 12
	maxPassword = 256
)

// The cost of a hash. Stored hashes depend on it, so another cost needs another scheme beside this one.
const (
	scheme     = "argon2id,m=19456,t=2,p=1"
	memoryKiB  = 19456
	iterations = 2
)

// maxQueueing is how long a request waits while the passwords of others are hashed.
const maxQueueing = 10 * time.Second

// pauseAfterWrong leaves the processor to viewers while many addresses guess.
const pauseAfterWrong = 200 * time.Millisecond

// A hash is what is stored of a password.
type hash struct {
	Scheme string `json:"scheme"`
	Salt   string `json:"salt"`
	Sum    []byte `json:"sum"`
}

// hashOf normalises the password, because keyboards differ in how they encode accents.
func hashOf(password, salt string) hash {
	text := norm.NFC.String(trimmed(password))
	return hash{scheme, salt, argon2.IDKey([]byte(text), []byte(salt), iterations, memoryKiB, 1, 32)}
}

// matches takes as long for the zero hash, so that its time does not tell which names exist.
func (h hash) matches(password string) bool {
	return subtle.ConstantTimeCompare(hashOf(password, h.Salt).Sum, h.Sum) == 1
}

// trimmed removes the blanks and the byte order mark that pasting adds. Stored hashes depend on that.
func trimmed(text string) string {
	return strings.TrimFunc(text, func(r rune) bool { return unicode.IsSpace(r) || r == '\ufeff' })
}

// newHash checks and hashes the new password of an operator.
func (s *Accounts) newHash(ctx context.Context, name, password string) (none hash, _ error) {
	password = trimmed(password)
	switch length := utf8.RuneCountInString(password); {
	case length < minPassword:
		return none, api.Invalid("password", "use at least %d characters", minPassword)
	case length > maxPassword:
		return none, api.Invalid("password", "use at most %d characters", maxPassword)
	case strings.ContainsFunc(password, unicode.IsControl):
		return none, api.Invalid("password", "it has a line break or another control character, which cannot be typed into the page")
	case strings.EqualFold(password, name):
		return none, api.Invalid("password", "it must differ from the name")
	}
	release, err := s.awaitTurn(ctx)
	if err != nil {
		return none, err
	}
	defer release()
	return hashOf(password, rand.Text()), nil
}

// Verify returns the operator who has a name and a password. It slows a client that has sent wrong ones.
func (s *Accounts) Verify(ctx context.Context, name, password string, client netip.Addr) (none api.Operator, _ error) {
	// A random Secret makes a repeated guess count too, since it costs another hash.
	guess := limit.Guess{Client: client, Name: keyOf(name), Secret: rand.Text()}
	if err := s.admit(guess); err != nil {
		return none, err
	}
	release, err := s.awaitTurn(ctx)
	if err != nil {
		return none, err
	}
	defer release()
	if err := s.admit(guess); err != nil { // the guesses before it in the queue are counted now
		return none, err
	}
	r, err := s.read(ctx, name)
	if err != nil {
		return none, err
	}
	a := accountOf(r)
	if a.Hash.Scheme != "" && a.Hash.Scheme != scheme {
		return none, api.Errorf(http.StatusConflict, "no_passwords", "a later release has set this password: upgrade this node, or set the password again")
	}
	if a.Hash.matches(password) {
		return a.shown(r.Key), nil
	}
	s.guesses().Wrong(guess, time.Now())
	time.Sleep(pauseAfterWrong) // also if the client has left, or it could skip the pause
	return none, api.Errorf(http.StatusForbidden, api.ReasonPassword, "the name or the password is wrong")
}

// admit returns an error if the client of a guess has to wait.
func (s *Accounts) admit(guess limit.Guess) error {
	wait := s.guesses().Wait(guess, time.Now())
	if wait == 0 {
		return nil
	}
	wait = wait.Truncate(time.Second) + time.Second
	e := api.Errorf(http.StatusTooManyRequests, "rate", "too many wrong passwords were tried: wait %v, or use the link that weir login prints", wait)
	e.RetryAfter = wait
	return e
}

// awaitTurn lets one request hash at a time, which bounds the memory and the processor time that strangers can take.
func (s *Accounts) awaitTurn(ctx context.Context) (release func(), _ error) {
	ctx, cancel := context.WithTimeout(ctx, maxQueueing)
	defer cancel()
	select {
	case s.hashing <- struct{}{}:
		return func() { <-s.hashing }, nil
	case <-ctx.Done():
		return nil, busy()
	}
}

func busy() error {
	return api.Errorf(http.StatusServiceUnavailable, "busy", "too many passwords are being checked: try again, or use the link that weir login prints")
}
