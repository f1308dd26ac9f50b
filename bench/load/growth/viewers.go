package main

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"time"

	"weir/token"
)

// ticketed returns an edge's config for tokens, and as many of them as there are viewers.
func (n *node) ticketed(viewers int) (config string, tokens []string, err error) {
	private, public, err := token.GenerateKey(token.ES256, "k1")
	if err != nil {
		return "", nil, err
	}
	if err = os.WriteFile(n.file("k1.pem"), public, 0o600); err != nil {
		return "", nil, err
	}
	key, err := token.ParseKey("k1", token.ES256, private)
	if err != nil {
		return "", nil, err
	}
	now := time.Now()
	for i := range viewers {
		who := fmt.Sprintf("viewer%d", i)
		raw, err := token.Sign(key, token.Claims{Subject: who, ID: who, Paths: []string{"/"}, IssuedAt: now, Expires: now.Add(4 * time.Hour)})
		if err != nil {
			return "", nil, err
		}
		tokens = append(tokens, raw)
	}
	return "tokens: {keys: [{id: k1, alg: ES256, file: $dir/k1.pem}]}\n", tokens, nil
}

// smallOrigin is an origin with one small file.
func smallOrigin() *httptest.Server {
	return httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Cache-Control", "public, max-age=86400")
		_, _ = w.Write(make([]byte, 200))
	}))
}

// viewers has each viewer ask an edge for one cached file, and then each once more.
func viewers(ctx context.Context, weir string, size int) ([]figure, error) {
	n, err := newNode()
	if err != nil {
		return nil, err
	}
	defer n.stop()
	config, tokens, err := n.ticketed(size)
	if err != nil {
		return nil, err
	}
	from := smallOrigin()
	defer from.Close()
	if err = n.start(ctx, weir, "edge", "origins: ["+from.URL+"]\ncache: {memory: 64MiB}\n"+config); err != nil {
		return nil, err
	}
	ask := func(i int) string { return "/t/" + tokens[i%len(tokens)] + "/file" }
	first, err := n.each(ctx, n.view, size, ask)
	if err != nil {
		return nil, err
	}
	later, err := n.each(ctx, n.view, max(size, 50_000)/size*size, ask)
	if err != nil {
		return nil, err
	}
	return []figure{{"processor for a viewer's first request", first, "µs"}, {"for each later one", later, "µs"}, {"memory", n.memory(), "MiB"}}, nil
}
