package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"weir/internal/format/duration"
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
  weir token verify --config /etc/weir/weir.yaml eyJhbGciOi...
  weir token verify --config weir.yaml https://tv.example.com/t/eyJhbGciOi.../live/news/index.m3u8
  weir token verify --key k1.pub.pem --path /live/news/index.m3u8 - < token.txt`
}

// Run implements the command.
func (c *verifyCmd) Run(e env) error {
	raw, path, err := c.token(e)
	if err != nil {
		return usageError{err}
	}
	v, err := c.verifier(e, path)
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
	fmt.Fprintf(e.err, "valid for another %s\n", duration.Format(time.Until(claims.Expires).Round(time.Second)))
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

type explainCmd struct {
	shown
}

// Help implements kong's HelpProvider.
func (explainCmd) Help() string {
	return `Explains what each part of a token means to an edge, whether or not its signature is valid. With
--config or --key it also says whether the edge would serve the viewer, and exits with 1 if not.

` + revocations + `

Examples:
  weir token explain eyJhbGciOi...
  weir token explain --config weir.yaml https://tv.example.com/t/eyJhbGciOi.../live/news/index.m3u8`
}

// meanings explain what each claim means to an edge.
var meanings = map[string]string{
	"exp":   "invalid from then on",
	"nbf":   "invalid before, less 5 seconds",
	"iat":   "when it was signed; for information",
	"path":  "what it opens, each with all below it",
	"ip":    "where it may be used from",
	"from":  "opens no playlist of what was on before",
	"until": "opens no playlist of what is on after",
	"sub":   "the customer it was issued to",
	"jti":   "its ID",
	"iss":   "who issued it",
	"sid":   "the session it is for",

	"max_height":  "the highest rendition it opens, in lines",
	"max_bitrate": "the best rendition it opens, in bits a second",

	"country": "in which countries it may be used",
	"streams": "how many concurrent streams its subject may have",
	"aud":     "the services it is for",
}

// Run implements the command.
func (c *explainCmd) Run(e env) error {
	raw, path, err := c.token(e)
	if err != nil {
		return usageError{err}
	}
	header, claims, err := token.Inspect(raw)
	if err != nil {
		fmt.Fprintf(e.err, "refused: %s: %v\n", token.Reason(err), err)
		return errFound
	}
	w := tabwriter.NewWriter(e.out, 0, 0, 2, ' ', 0)
	for _, name := range slices.Sorted(maps.Keys(header)) {
		fmt.Fprintf(w, "header %s\t%s\n", name, plainly(name, header[name]))
	}
	for _, name := range slices.Sorted(maps.Keys(claims)) {
		means := meanings[name]
		if means == "" {
			means = "ignored by edges"
		}
		if name == "path" {
			means += decoded(claims[name])
		}
		fmt.Fprintf(w, "%s\t%s\t%s\n", name, plainly(name, claims[name]), means)
	}
	if err := w.Flush(); err != nil {
		return err
	}
	if !c.keyed() {
		fmt.Fprintln(e.err, "not verified: its signature was not checked. Give --config edge.yaml or --key FILE")
		return nil
	}
	v, err := c.verifier(e, path)
	if err != nil {
		return usageError{err}
	}
	good, err := v.Verify(raw)
	if err == nil {
		err = c.judge(good, path)
	}
	if err == nil {
		err = c.revoked(e, good)
	}
	if wrong, is := errors.AsType[usageError](err); is {
		return wrong
	}
	if err != nil {
		fmt.Fprintf(e.err, "refused: %s: %v\n", token.Reason(err), err)
		return errFound
	}
	what := path
	if what == "" {
		what = "what it says"
	}
	fmt.Fprintf(e.err, "valid for %s, for another %s\n", what, duration.Format(time.Until(good.Expires).Round(time.Second)))
	return nil
}

// decoded returns a hint if the paths in a token are percent-encoded, which they should not be.
func decoded(claim any) string {
	list, _ := claim.([]any)
	paths := make([]string, len(list))
	for i := range list {
		paths[i], _ = list[i].(string)
	}
	if meant := token.Readings(paths)[len(paths):]; len(meant) > 0 {
		return "; these match names with a percent sign in them: to open " + quoted(meant) + " sign that, not percent-encoded"
	}
	return ""
}

// plainly formats a value for people: times as such, and lists without brackets.
func plainly(name string, v any) string {
	if slices.Contains([]string{"exp", "nbf", "iat", "from", "until"}, name) {
		if n, err := strconv.ParseFloat(fmt.Sprint(v), 64); err == nil && n >= 0 && n < 1e11 {
			return time.UnixMilli(int64(n * 1000)).UTC().Format(time.RFC3339)
		}
	}
	switch v := v.(type) {
	case string:
		return v
	case json.Number:
		return v.String()
	case []any:
		texts := make([]string, len(v))
		for i := range v {
			texts[i] = plainly("", v[i])
		}
		return strings.Join(texts, " ")
	}
	text, err := json.Marshal(v)
	if err != nil {
		return fmt.Sprint(v)
	}
	return string(text)
}
