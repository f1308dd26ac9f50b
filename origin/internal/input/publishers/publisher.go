// Package publishers decides who may push to which channel, and how much.
//
// A rate is enforced by reading slowly, so that TCP slows the encoder down. Encoders send whole
// segments at line speed, so ten seconds of the rate may arrive in one burst. A publisher that was
// slowed down for 30 s without a pause gets 429, since its uploads would only pile up.
package publishers

import (
	"encoding/base64"
	"iter"
	"net/http"
	"strings"

	"weir/internal/base/keyring"
	"weir/internal/transport/web"
	"weir/origin/internal/response"
)

// The reasons of errors, which are metric labels.
const (
	ReasonNoKey   = "publish_key_missing"
	ReasonKey     = "publish_key"
	ReasonClosed  = "publish_closed"
	ReasonPattern = "publish_channel"
	ReasonRate    = "publisher_rate"
	ReasonUploads = "publisher_uploads"
)

// A Publisher may push to channels.
type Publisher struct {
	Name     string   // for the log; never secret
	Secret   string   // in the path, as Bearer token, or as the password of Basic with any user
	Digest   string   // in the place of Secret, for one that [Issue] made
	Channels []string // patterns of channel names, "*" standing for any run of characters; none: all
	Limits   Limits
}

// Limits bounds what one publisher, identified by its name, may cost. A zero field is no bound but
// that of the origin for all of them.
type Limits struct {
	Upload   int64 // bytes of one file; more is 413. Never more than what the origin takes of all
	Rate     int64 // bytes a second on average; see [Accounts]
	Channels int   // channels at once that it began; more are refused with 503
	Uploads  int   // at once; more are refused with 429
}

// A Keyring finds publishers by their secrets.
type Keyring struct {
	ring, digests keyring.Follower[Publisher]
}

// Find returns the publisher that sent a request for a channel. key is the secret in the request's path; keyed: there is
// one. all must not be empty.
//
// FFmpeg can carry a key in three ways (docs: the path always works; -headers sends a
// Bearer token; user:password in the URL makes it wait for a challenge). A key in the path
// counts alone.
func (k *Keyring) Find(all []Publisher, req *web.Request, key string, keyed bool, channel string) (*Publisher, error) {
	secret, given := key, keyed
	if !given {
		secret, given = credentials(req.Header.Get("Authorization"))
	}
	if !given {
		return nil, challenge(ReasonNoKey, "channel %s: a publisher key is needed, in the path (/ingest/k/KEY/...), as Bearer token or as password", channel)
	}
	who, may := match(all, k.Having(all, secret), channel)
	const unknown = "channel %s: unknown publisher key: it is neither among the stream keys nor in ingest.keys_file"
	switch {
	case may:
		return who, nil
	case who != nil:
		return nil, response.Errorf(http.StatusForbidden, ReasonPattern, "channel %s: the key of publisher %s is not for it (its patterns in ingest.keys_file)", channel, who.Name)
	case keyed:
		return nil, response.Errorf(http.StatusForbidden, ReasonKey, unknown, channel)
	}
	return nil, challenge(ReasonKey, unknown, channel)
}

// Within reports whether a secret of one of all stands in a text.
func (k *Keyring) Within(all []Publisher, text string) bool {
	return k.ring.Ring(all, secretOf).Within(text) || issued.MatchString(text)
}

func secretOf(p *Publisher) string { return p.Secret }

// match returns the publisher that has a secret: of several one that may publish to the channel, if there is
// one, which may says. nil: no publisher has the secret.
func match(all []Publisher, having iter.Seq[int], channel string) (who *Publisher, may bool) {
	for i := range having {
		if p := &all[i]; p.allows(channel) {
			return p, true
		} else if who == nil {
			who = p
		}
	}
	return who, false
}

func (p *Publisher) allows(channel string) bool {
	if len(p.Channels) == 0 {
		return true
	}
	for _, pattern := range p.Channels {
		if glob(pattern, channel) {
			return true
		}
	}
	return false
}

// glob matches s against a pattern in which "*" stands for any run of characters.
func glob(pattern, s string) bool {
	head, rest, star := strings.Cut(pattern, "*")
	if !star {
		return pattern == s
	}
	s, ok := strings.CutPrefix(s, head)
	if !ok {
		return false
	}
	for {
		part, after, more := strings.Cut(rest, "*")
		if !more {
			return strings.HasSuffix(s, part)
		}
		i := strings.Index(s, part)
		if i < 0 {
			return false
		}
		s, rest = s[i+len(part):], after
	}
}

// credentials reads an Authorization field. Of Basic the password is the key; the user may
// be any.
func credentials(field string) (secret string, ok bool) {
	scheme, value, _ := strings.Cut(field, " ")
	value = strings.TrimSpace(value)
	switch {
	case strings.EqualFold(scheme, "Bearer") && value != "":
		return value, true
	case strings.EqualFold(scheme, "Basic"):
		p, err := base64.StdEncoding.DecodeString(value)
		if err != nil {
			return "", false
		}
		_, secret, ok = strings.Cut(string(p), ":")
		return secret, ok
	}
	return "", false
}

// challenge is a 401 in the one form FFmpeg understands: it repeats the request with its
// credentials only when asked for Basic.
func challenge(reason, format string, args ...any) *web.Error {
	e := response.Errorf(http.StatusUnauthorized, reason, format, args...)
	e.Header = web.NewHeader("WWW-Authenticate", `Basic realm="weir ingest", charset="UTF-8"`)
	return e
}
