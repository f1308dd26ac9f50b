package main

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path"
	"strings"
	"time"

	"weir/bench/load/swarm"
	"weir/internal/format/textfile"
	"weir/token"
)

// viewerTokenFlags give each simulated viewer a token of their own.
type viewerTokenFlags struct {
	Key      string   `placeholder:"FILE" help:"Sign a token for each viewer with this private key or HS256 secret."`
	ID       string   `name:"id" placeholder:"NAME" help:"Name of that key, as the edges know it (default: the file's name)."`
	Issuer   string   `placeholder:"ISS" help:"iss of those tokens, if the edges require one."`
	Audience []string `sep:"none" placeholder:"AUD" help:"aud of those tokens, if the edges require one."`
	Tokens   string   `placeholder:"FILE" help:"Take each viewer's token from this file, which has one on each line."`
}

// tokens returns [swarm.Options.Token] for a run that ends in some time.
func (f viewerTokenFlags) tokens(o swarm.Options, ends time.Duration) (func(int, string) (string, error), error) {
	switch {
	case f.Key != "" && f.Tokens != "":
		return nil, errors.New("--key and --tokens exclude each other")
	case f.Key == "" && (f.ID != "" || f.Issuer != "" || len(f.Audience) > 0):
		return nil, errors.New("--id, --issuer and --audience need --key")
	case f.Key == "" && f.Tokens == "":
		return nil, nil
	}
	for i, u := range o.URLs {
		if raw, _, _, _, err := token.Extract(u.Path, u.RawQuery, "", ""); raw != "" || err != nil && !errors.Is(err, token.ErrMissing) {
			return nil, fmt.Errorf("URL %d has a token: leave it out, since --key or --tokens gives each viewer one", i+1)
		}
	}
	if f.Tokens != "" {
		return listedTokens(f.Tokens, o.Plan.Peak())
	}
	key, err := readKey(f.Key, f.ID, "auto")
	if err != nil {
		return nil, fmt.Errorf("--key: %w", err)
	}
	expires := time.Now().Add(ends + 5*time.Minute)
	sign := func(_ int, playlist string) (string, error) {
		who := "bench-" + rand.Text()
		return token.Sign(key, token.Claims{Subject: who, Session: who, Issuer: f.Issuer, Audience: f.Audience,
			IssuedAt: time.Now(), Expires: expires, Paths: []string{strings.TrimSuffix(path.Dir(playlist), "/") + "/"}})
	}
	if _, err := sign(0, o.URLs[0].Path); err != nil {
		return nil, fmt.Errorf("--key: %s: %w", f.Key, err)
	}
	return sign, nil
}

// listedTokens hands out the tokens of a file, so that no two of the viewers at one time have the same line of it.
func listedTokens(file string, peak int) (func(int, string) (string, error), error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("--tokens: %w", err)
	}
	all := strings.Fields(string(textfile.UTF8(text)))
	for i, raw := range all {
		if strings.Count(raw, ".") != 2 || strings.ContainsAny(raw, "/?#%") {
			return nil, fmt.Errorf("--tokens: entry %d of %s is not a token: want what weir token sign prints without --url", i+1, file)
		}
	}
	if len(all) < peak {
		return nil, fmt.Errorf("--tokens: %s has %d tokens, and %d viewers watch at once", file, len(all), peak)
	}
	return func(n int, _ string) (string, error) { return all[n%len(all)], nil }, nil
}
