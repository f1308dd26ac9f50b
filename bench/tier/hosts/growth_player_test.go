package hosts

import (
	"bytes"
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"weir/bench"
	"weir/internal/base/backoff"
	"weir/playlist"
)

// errFinal marks a response that a player does not recover from, unlike a broken connection or a 503.
var errFinal = errors.New("playback ends")

// viewerClient opens a connection for each request, so that a viewer behind a balancer meets all machines.
var viewerClient = &http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}

// download returns a body, and its URL after redirects. pullKey is for an origin.
func download(address, pullKey string) ([]byte, *url.URL, error) {
	req, err := http.NewRequest(http.MethodGet, address, nil)
	if err != nil {
		return nil, nil, err
	}
	if pullKey != "" {
		req.Header.Set("Weir-Pull-Key", pullKey)
	}
	resp, err := viewerClient.Do(req)
	if err != nil {
		return nil, nil, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s (%s): %.200s", address, resp.Status, resp.Header.Get("Cache-Status"), body)
	}
	if resp.StatusCode/100 == 4 {
		err = fmt.Errorf("%w: %w", errFinal, err)
	}
	return body, resp.Request.URL, err
}

// A variant is the first media playlist of a title.
type variant struct {
	*playlist.Media
	url     *url.URL
	pullKey string
}

func openVariant(address, pullKey string) (*variant, error) {
	text, base, err := download(address, pullKey)
	if err != nil {
		return nil, err
	}
	top, err := playlist.ParseMultivariant(text)
	if err != nil || len(top.Variants) == 0 {
		return nil, fmt.Errorf("%s has no variant: %s", address, text)
	}
	v := &variant{pullKey: pullKey}
	if v.url, err = base.Parse(top.Variants[0].URI); err != nil {
		return nil, err
	}
	return v, v.reload()
}

func (v *variant) get(uri string) ([]byte, error) {
	u, err := v.url.Parse(uri)
	if err != nil {
		return nil, err
	}
	body, _, err := download(u.String(), v.pullKey)
	return body, err
}

func (v *variant) reload() error {
	text, err := v.get("")
	if err != nil {
		return err
	}
	if v.Media, err = playlist.ParseMedia(text); err == nil && len(v.Segments) == 0 {
		err = fmt.Errorf("%s lists no segment", v.url)
	}
	return err
}

// load returns a segment as it was sent. Those of the channel "pay" must be MP4 or MPEG-TS that the viewer's key decrypts.
func (v *variant) load(s playlist.Segment) ([]byte, error) {
	body, err := v.get(s.URI)
	if err != nil || v.pullKey != "" || !strings.Contains(v.url.Path, "/pay/") {
		return body, err
	}
	if s.Key == nil || len(body)%aes.BlockSize != 0 {
		return nil, fmt.Errorf("%w: %s is not encrypted", errFinal, s.URI)
	}
	key, err := v.get(s.Key.URI)
	if err != nil {
		return nil, err
	}
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	plain := make([]byte, len(body))
	cipher.NewCBCDecrypter(block, make([]byte, aes.BlockSize)).CryptBlocks(plain, body) // only the first block needs the IV
	if bytes.Contains(plain, []byte("mdat")) {
		return body, nil
	}
	const packet, syncByte = 188, 0x47
	for at := packet; at+packet <= len(plain); at += packet {
		if plain[at] != syncByte {
			return nil, fmt.Errorf("%w: the key does not decrypt %s", errFinal, s.URI)
		}
	}
	return body, nil
}

// playsNow loads the newest segment of a channel, as a new viewer.
func playsNow(address string) error {
	v, err := openVariant(address, "")
	if err == nil {
		_, err = v.load(v.Segments[len(v.Segments)-1])
	}
	return err
}

// digest sums up all media of a catch-up that is over, or of a recording.
func digest(address, pullKey string) (string, error) {
	v, err := openVariant(address, pullKey)
	if err != nil {
		return "", err
	}
	if !v.EndList {
		return "", fmt.Errorf("%s has no end", address)
	}
	sum := sha256.New()
	for _, s := range v.Segments {
		body, err := v.load(s)
		if err != nil {
			return "", err
		}
		sum.Write(body)
	}
	return fmt.Sprintf("%d segments with the sum %.8x", len(v.Segments), sum.Sum(nil)), nil
}

// A player opens a channel once, and loads each of its segments until the test ends.
type player struct {
	name    string
	variant *variant
	rules   bench.Rulebook
	next    uint64 // the media sequence number that it needs

	mu          sync.Mutex // guards the rest
	loaded      time.Time  // when the last segment arrived
	date        time.Time  // of that segment
	longestWait time.Duration
	err         error // of the last attempt
}

func startPlayer(t testing.TB, name, address string) *player {
	t.Helper()
	p := &player{name: name}
	eventually(t, name+" starts", func() (err error) {
		p.variant, err = openVariant(address, "")
		return err
	})
	p.next = p.variant.MediaSequence + uint64(len(p.variant.Segments))
	var playing sync.WaitGroup
	playing.Go(func() { p.play(t.Context(), t) })
	t.Cleanup(playing.Wait)
	return p
}

func (p *player) play(ctx context.Context, t testing.TB) {
	for backoff.Sleep(ctx, segmentDuration/4) {
		err := p.advance()
		report := t.Logf
		if errors.Is(err, errFinal) {
			report = t.Errorf
		}
		p.mu.Lock()
		repeated := p.err != nil && errors.Is(p.err, errFinal) == errors.Is(err, errFinal)
		p.err = err
		p.mu.Unlock()
		if err != nil && !repeated && ctx.Err() == nil {
			report("%s %s: %v", time.Now().Format(time.TimeOnly), p.name, err)
		}
	}
}

// advance reloads the playlist, and loads what is new.
func (p *player) advance() error {
	v := p.variant
	if err := v.reload(); err != nil {
		return err
	}
	if v.EndList {
		return fmt.Errorf("%w: the playlist has EXT-X-ENDLIST", errFinal)
	}
	if v.MediaSequence+uint64(len(v.Segments)) <= p.next {
		return nil // this edge may be a moment behind the last one
	}
	if broken := p.rules.Check(v.Media); len(broken) > 0 {
		return fmt.Errorf("%w: the playlist breaks the rules: %q", errFinal, broken)
	}
	p.next = max(p.next, v.MediaSequence)
	for _, s := range v.Segments[p.next-v.MediaSequence:] {
		if !s.Gap {
			if _, err := v.load(s); err != nil {
				return err
			}
			p.note(s)
		}
		p.next++
	}
	return nil
}

func (p *player) note(s playlist.Segment) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.loaded.IsZero() {
		p.longestWait = max(p.longestWait, time.Since(p.loaded))
	}
	p.loaded, p.date = time.Now(), s.ProgramDateTime
}

// hasPlayed returns an error unless the player has a segment that starts after that time.
func (p *player) hasPlayed(at time.Time) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.date.After(at) && p.loaded.After(at) {
		return nil
	}
	return errors.Join(fmt.Errorf("its last segment is of %s", p.date.Format(time.TimeOnly)), p.err)
}

// takeLongestWait returns the longest time between two segments since the last call.
func (p *player) takeLongestWait() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	wait := p.longestWait
	p.longestWait = 0
	return wait
}
