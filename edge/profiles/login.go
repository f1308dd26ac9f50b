package profiles

import (
	"cmp"
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/rand"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"
	"unicode"

	"weir/edge/subscribers"
	"weir/internal/protocol/profile"
	"weir/internal/protocol/subscriber"
	"weir/internal/protocol/viewerapi"
	"weir/internal/transport/limit"
)

const (
	// Eight of these make 34 bits, and no words (RFC 8628 section 6.1).
	codeLetters = "BCDFGHJKLMNPQRSTVWXZ"
	codeLength  = 8

	deviceLength = 32 // hexadecimal digits
	pollSeconds  = 2
)

var errExpired = profile.Refusal(http.StatusGone, "code_expired", "the code has expired: get a new one")

func (s *Service) sum(use, text string) []byte { return s.o.Subscribers.Keys().Sum("login "+use, text) }

// sign returns a device's secret. It says when it expires, and the code follows from it, so any edge can serve a poll.
func (s *Service) sign(text string) string {
	return text + "." + hex.EncodeToString(s.sum("secret", text)[:16])
}

func (s *Service) isValid(secret string) bool {
	text, _, _ := strings.Cut(secret, ".")
	digits, _, _ := strings.Cut(text, "-")
	expires, err := strconv.ParseInt(digits, 10, 64)
	return hmac.Equal([]byte(secret), []byte(s.sign(text))) && err == nil && time.Now().Unix() < expires
}

// loginOf returns the code that the device with a secret shows.
func (s *Service) loginOf(secret string) profile.Login {
	sum := s.sum("code", secret)
	n := binary.BigEndian.Uint64(sum)
	code := make([]byte, codeLength)
	for i := range code {
		code[i] = codeLetters[n%uint64(len(codeLetters))]
		n /= uint64(len(codeLetters))
	}
	return profile.Login{Code: string(code), Device: hex.EncodeToString(sum[16:])}
}

func shown(code string) viewerapi.LoginCode {
	return viewerapi.LoginCode{Code: code[:codeLength/2] + "-" + code[codeLength/2:]}
}

// sealer encrypts the link that is confirmed for a code, since the way to an origin may lack TLS.
func (s *Service) sealer(code string) cipher.AEAD {
	block, _ := aes.NewCipher(s.sum("link", code)) // the key has a valid size
	gcm, _ := cipher.NewGCMWithRandomNonce(block)  // the block is AES
	return gcm
}

func (s *Service) startLogin(ctx context.Context, c *call) (any, error) {
	if wait := s.starts.Take(limit.Of(c.Client).String(), time.Now()); wait > 0 && !s.o.Subscribers.IsShared(c.Client) {
		return nil, profile.TooMany(subscribers.ReasonGuessing, "codes were requested from this address", wait)
	}
	secret := s.sign(fmt.Sprint(time.Now().Add(profile.CodeLife).Unix(), "-", rand.Text()))
	login := s.loginOf(secret)
	s.meetings.start(ctx, login)
	return viewerapi.PendingLogin{LoginCode: shown(login.Code), LoginSecret: viewerapi.LoginSecret{Secret: secret},
		ExpiresIn: int(profile.CodeLife.Seconds()), Interval: pollSeconds}, nil
}

func (s *Service) pollLogin(ctx context.Context, c *call) (any, error) {
	var body viewerapi.LoginSecret
	if err := c.decode(&body); err != nil {
		return nil, err
	}
	if !s.isValid(body.Secret) {
		return nil, errExpired
	}
	if wait := s.polls.Take(body.Secret, time.Now()); wait > 0 {
		return nil, profile.TooMany(subscribers.ReasonGuessing, "polls for this code", wait)
	}
	login := s.loginOf(body.Secret)
	sealed := s.meetings.poll(ctx, login)
	if sealed == nil {
		return viewerapi.LoginState{}, nil
	}
	code, err := s.sealer(login.Code).Open(nil, nil, sealed, nil)
	if err != nil { // an edge with another secret has sealed it
		return nil, errExpired
	}
	a, err := s.o.Subscribers.Link(string(code), c.Client, time.Now())
	if err != nil {
		return nil, err
	}
	return viewerapi.LoginState{Link: subscriber.LinkPrefix + a.Code, Name: a.Name}, nil
}

func (s *Service) confirmLogin(ctx context.Context, c *call) (any, error) {
	var body viewerapi.LoginCode
	if err := cmp.Or(c.account.Active(time.Now()), c.decode(&body)); err != nil {
		return nil, err
	}
	isSeparator := func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) }
	code := strings.Join(strings.FieldsFunc(strings.ToUpper(body.Code), isSeparator), "")
	if len(code) != codeLength || strings.Trim(code, codeLetters) != "" {
		return nil, profile.ErrNoCode
	}
	confirmation := profile.Login{Code: code, Owner: c.account.ID(), Link: s.sealer(code).Seal(nil, nil, []byte(c.account.Code), nil)}
	return shown(code), s.meetings.confirm(ctx, confirmation)
}
