package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"weir/token"
)

type verifyCmd struct {
	shown
}

// Help implements kong's HelpProvider.
func (verifyCmd) Help() string {
	return `Prints the claims as JSON if the token is valid. If it is not, prints the reason code that viewers and
metrics show, and exits with 1.

` + revocations + `

Examples:
  weir token verify --config /etc/weir/edge.yaml eyJhbGciOi...
  weir token verify --config edge.yaml http://edge1:8090/t/eyJhbGciOi.../live/news/index.m3u8
  weir token verify --key k1.pub.pem --path /live/news/index.m3u8 - < token.txt`
}

// Run implements the command.
func (c *verifyCmd) Run(e env) error {
	v, err := c.verifier()
	if err != nil {
		return usageError{err}
	}
	raw, path, err := c.token(e)
	if err != nil {
		return usageError{err}
	}
	claims, err := v.Verify(raw)
	if err == nil {
		err = c.judge(claims, path)
	}
	if err == nil {
		err = c.revoked(e, claims)
	}
	if wrong, is := errors.AsType[usageError](err); is {
		return wrong
	}
	if claims != nil {
		if text, err := json.MarshalIndent(describe(claims), "", "  "); err == nil {
			fmt.Fprintf(e.out, "%s\n", text)
		}
	}
	if err != nil {
		fmt.Fprintf(e.err, "refused: %s: %v\n", token.Reason(err), err)
		return errFound
	}
	fmt.Fprintf(e.err, "valid for another %s\n", time.Until(claims.Expires).Round(time.Second))
	return nil
}

// describe shows claims under the names they have in the token.
func describe(c *token.Claims) map[string]any {
	m := map[string]any{"kid": c.KeyID, "path": c.Paths, "exp": c.Expires.UTC().Format(time.RFC3339)}
	for name, v := range map[string]string{"jti": c.ID, "sub": c.Subject, "iss": c.Issuer, "sid": c.Session} {
		if v != "" {
			m[name] = v
		}
	}
	for name, t := range map[string]time.Time{"nbf": c.NotBefore, "iat": c.IssuedAt, "from": c.From, "until": c.Until} {
		if !t.IsZero() {
			m[name] = t.UTC().Format(time.RFC3339)
		}
	}
	if len(c.Audience) > 0 {
		m["aud"] = c.Audience
	}
	if c.Most.Height > 0 {
		m["max_height"] = c.Most.Height
	}
	if c.Most.Bitrate > 0 {
		m["max_bitrate"] = c.Most.Bitrate
	}
	if c.Streams > 0 {
		m["streams"] = c.Streams
	}
	if len(c.Countries) > 0 {
		m["country"] = c.Countries
	}
	if len(c.Networks) > 0 {
		m["ip"] = c.Networks
	}
	return m
}
