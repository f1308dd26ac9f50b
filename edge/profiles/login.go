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
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
	"unicode"

	"weir/edge/internal/request"
	"weir/edge/subscribers"
	"weir/internal/protocol/profile"
	"weir/internal/protocol/subscriber"
	"weir/internal/protocol/viewerapi"
	"weir/internal/transport/limit"
	"weir/internal/transport/web"
)

const (
	// Eight of these make 34 bits, and no words (RFC 8628 section 6.1).
	codeLetters = "BCDFGHJKLMNPQRSTVWXZ"
	codeLength  = 8

	pollSeconds  = 2
	loginTimeout = time.Second // for another node
	// keeperKey is the same for all codes, so that one edge counts all attempts of a subscriber.
	keeperKey = "logins by code"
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

// pollOf returns the call by which the device with a secret announces its code.
func (s *Service) pollOf(secret string) *profile.Call {
	sum := s.sum("code", secret)
	n := binary.BigEndian.Uint64(sum)
	code := make([]byte, codeLength)
	for i := range code {
		code[i] = codeLetters[n%uint64(len(codeLetters))]
		n /= uint64(len(codeLetters))
	}
	return &profile.Call{Op: profile.Poll, Code: string(code), Device: hex.EncodeToString(sum[16:])}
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
	poll := s.pollOf(secret)
	s.broadcast(ctx, poll)
	return viewerapi.PendingLogin{LoginCode: shown(poll.Code), LoginSecret: viewerapi.LoginSecret{Secret: secret},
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
	poll := s.pollOf(body.Secret)
	for _, r := range s.broadcast(ctx, poll) {
		code, err := s.sealer(poll.Code).Open(nil, nil, r.Link, nil)
		if err != nil { // this node has no link
			continue
		}
		a, err := s.o.Subscribers.Link(string(code), c.Client, time.Now())
		if err != nil {
			return nil, err
		}
		return viewerapi.LoginState{Link: subscriber.LinkPrefix + a.Code, Name: a.Name}, nil
	}
	return viewerapi.LoginState{}, nil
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
	confirm := &profile.Call{Op: profile.Confirm, Code: code, Owner: c.account.ID(), Link: s.sealer(code).Seal(nil, nil, []byte(c.account.Code), nil)}
	return shown(code), s.confirm(ctx, confirm)
}

// confirm succeeds if any node knows the code. Those that count the attempts at all edges come first, so that a further
// edge gives nobody further attempts.
func (s *Service) confirm(ctx context.Context, c *profile.Call) error {
	others := s.callOthers(ctx, c)
	accepted := slices.ContainsFunc(others, func(r result) bool { return r.err == nil })
	for _, r := range others {
		if !accepted && web.StatusOf(r.err) == http.StatusTooManyRequests {
			return r.err
		}
	}
	if _, err := s.logins.Respond(ctx, c); !accepted {
		return err
	}
	return nil
}

type result struct {
	profile.Reply
	err error
}

// broadcast makes a call at the other nodes that hold codes, and at this edge.
func (s *Service) broadcast(ctx context.Context, c *profile.Call) []result {
	reply, err := s.logins.Respond(ctx, c)
	return append(s.callOthers(ctx, c), result{reply, err})
}

// callOthers makes a call at some origins, which edges without a cluster share, and at one edge of the cluster, which
// outlasts the origins. One of them is enough.
func (s *Service) callOthers(ctx context.Context, c *profile.Call) []result {
	origins := slices.SortedFunc(slices.Values(s.o.Origins()), func(a, b request.Origin) int { return cmp.Compare(a.Name, b.Name) })
	var calls []func() (profile.Reply, error)
	for _, origin := range origins[:min(len(origins), maxOrigins)] {
		calls = append(calls, func() (profile.Reply, error) {
			bound, _ := s.loginCalls.LoadOrStore(origin.Name, new(viewerCalls))
			return bound.(*viewerCalls).run(func() (profile.Reply, error) { return s.origins.send(ctx, origin, loginTimeout, c) })
		})
	}
	if keeper, self := s.o.Keeper(keeperKey); !self && keeper != nil {
		calls = append(calls, func() (profile.Reply, error) {
			ctx, cancel := context.WithTimeout(ctx, loginTimeout)
			defer cancel()
			return profile.Send(ctx, keeper, "", c)
		})
	}
	results := make([]result, len(calls))
	var calling sync.WaitGroup
	for i, call := range calls {
		calling.Go(func() { results[i].Reply, results[i].err = call() })
	}
	calling.Wait()
	return results
}
