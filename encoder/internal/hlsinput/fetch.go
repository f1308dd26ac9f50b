package hlsinput

import (
	"bytes"
	"cmp"
	"context"
	"crypto/aes"
	"crypto/cipher"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"weir/playlist"
)

// Bounds of a response.
const (
	maxSegment  = 128 << 20 // 10 s at 100 Mbit/s
	maxInit     = 2 << 20
	maxSilence  = 10 * time.Second // without a byte
	maxDownload = 2 * time.Minute
)

// A request is for a resource, or a range of it.
type request struct {
	address  *url.URL
	part     *playlist.ByteRange
	limit    int64
	silence  time.Duration  // 0: maxSilence
	response *http.Response // not nil: the request has been sent
	header   *http.Header   // not nil: it receives that of the response
}

// A statusError is a response other than the resource.
type statusError struct {
	host string
	code int
}

func (e statusError) Error() string {
	return strings.TrimSpace(fmt.Sprintf("%s responded with %d %s", e.host, e.code, http.StatusText(e.code)))
}

// isRefusal reports whether err may be that of a token that has expired.
func isRefusal(err error) bool {
	e, ok := errors.AsType[statusError](err)
	return ok && e.code/100 == 4 && e.code != http.StatusNotFound && e.code != http.StatusTooManyRequests
}

// get returns a whole response, and its address after redirects.
func (s *Source) get(ctx context.Context, r request) (_ []byte, _ *url.URL, err error) {
	ctx, stop := context.WithTimeoutCause(ctx, maxDownload, fmt.Errorf("the response from %s took more than %v", r.address.Host, maxDownload))
	defer stop()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	silence := cmp.Or(r.silence, maxSilence)
	watchdog := time.AfterFunc(silence, func() { cancel(fmt.Errorf("%s sent nothing for %v", r.address.Host, silence)) })
	defer watchdog.Stop()
	defer func() {
		if e, ok := errors.AsType[*url.Error](err); ok {
			err = e.Err
		}
		if err != nil {
			err = cmp.Or(context.Cause(ctx), withoutQuotes(err))
		}
	}()

	resp := r.response
	if resp == nil {
		if resp, err = s.send(ctx, r); err != nil {
			return nil, nil, err
		}
	}
	defer resp.Body.Close()
	defer context.AfterFunc(ctx, func() { _ = resp.Body.Close() })() // the first response has another context
	if resp.Request != nil {
		r.address = resp.Request.URL
	}
	if r.header != nil {
		*r.header = resp.Header
	}
	if resp.StatusCode != http.StatusOK && resp.StatusCode != http.StatusPartialContent {
		return nil, nil, statusError{r.address.Host, resp.StatusCode}
	}
	body, err := readBody(watchedReader{resp.Body, func() { watchdog.Reset(silence) }}, resp, r)
	return body, r.address, err
}

func (s *Source) send(ctx context.Context, r request) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, r.address.String(), nil)
	if err != nil {
		return nil, err
	}
	if r.part != nil {
		req.Header.Set("Range", fmt.Sprintf("bytes=%d-%d", r.part.Offset, r.part.Offset+r.part.Length-1))
	}
	return s.Client.Do(req)
}

func readBody(from io.Reader, resp *http.Response, r request) ([]byte, error) {
	size := resp.ContentLength
	if r.part != nil {
		if resp.StatusCode == http.StatusOK { // the server ignores ranges
			if _, err := io.CopyN(io.Discard, from, r.part.Offset); err != nil {
				return nil, err
			}
		}
		from, size = io.LimitReader(from, r.part.Length), r.part.Length
	}
	body := bytes.NewBuffer(make([]byte, 0, min(max(size, 0), r.limit, 16<<20)+bytes.MinRead))
	n, err := body.ReadFrom(io.LimitReader(from, r.limit+1))
	switch {
	case n > r.limit:
		return nil, fmt.Errorf("the response has more than %d bytes", r.limit)
	case err == nil && n < size:
		err = io.ErrUnexpectedEOF
	}
	return body.Bytes(), err
}

// A watchedReader reports each read that returns.
type watchedReader struct {
	io.Reader
	alive func()
}

func (r watchedReader) Read(p []byte) (int, error) {
	defer r.alive()
	return r.Reader.Read(p)
}

var quoted = regexp.MustCompile(`"(\\.|[^"\\])*"`)

// withoutQuotes removes what an error quotes from the source, which may be a URI with a token.
func withoutQuotes(err error) error {
	if text := quoted.ReplaceAllString(err.Error(), `"..."`); text != err.Error() {
		return errors.New(text)
	}
	return err
}

func sameServer(a, b *url.URL) bool {
	return a.Scheme == b.Scheme && strings.EqualFold(a.Host, b.Host)
}

var errOtherServer = errors.New("it is on another server: weir takes subtitles only from the server of their playlist")

// get returns what a playlist at base names, and its address after redirects.
func (f *follower) get(ctx context.Context, base *url.URL, uri string, part *playlist.ByteRange, limit int64) ([]byte, *url.URL, error) {
	at, err := base.Parse(uri)
	switch {
	case err != nil:
		return nil, nil, fmt.Errorf("its URI is invalid: %w", ErrUnsupported) // FFmpeg sends a stray % as it is
	case at.Scheme != "http" && at.Scheme != "https":
		return nil, nil, errors.New("its URI is neither http nor https")
	case f.ownServer && !sameServer(at, base):
		return nil, nil, errOtherServer
	}
	// A request that hangs is repeated before the buffer of three segments is used up, and then with more patience.
	silence := maxSilence
	if f.list != nil && f.failures == 0 {
		silence = min(max(f.target(), 2*time.Second), maxSilence)
	}
	body, at, err := f.source.get(ctx, request{address: at, part: part, limit: limit, silence: silence})
	if err == nil && f.ownServer && !sameServer(at, base) {
		return nil, nil, errOtherServer
	}
	return body, at, err
}

// A resource is a key or an init segment, which many segments share.
type resource struct {
	name string
	data []byte
}

// download returns a segment and its init segment in the clear.
func (f *follower) download(ctx context.Context, g *playlist.Segment) (data, init []byte, err error) {
	if m := g.Map; m != nil {
		if name := fmt.Sprint(m.URI, m.ByteRange); name != f.init.name {
			if init, err = f.getClear(ctx, m.URI, m.ByteRange, m.Key, maxInit); err != nil {
				return nil, nil, fmt.Errorf("its init segment: %w", err)
			}
			f.init = resource{name, init}
		}
		init = f.init.data
	}
	data, err = f.getClear(ctx, g.URI, g.ByteRange, g.Key, f.limit)
	return data, init, err
}

// getClear returns a resource, decrypted if it has a key (HLSbis 5.2).
func (f *follower) getClear(ctx context.Context, uri string, part *playlist.ByteRange, key *playlist.Key, limit int64) ([]byte, error) {
	if key == nil {
		data, _, err := f.get(ctx, f.list.base, uri, part, limit)
		return data, err
	}
	keys := append([]playlist.Key{*key}, key.Also...)
	i := slices.IndexFunc(keys, func(k playlist.Key) bool {
		return k.Method == "AES-128" && cmp.Or(k.KeyFormat, "identity") == "identity"
	})
	if !slices.ContainsFunc(keys, func(k playlist.Key) bool { return cmp.Or(k.KeyFormat, "identity") == "identity" }) {
		return nil, errDRM
	}
	if i < 0 {
		return nil, fmt.Errorf("it is encrypted by %.20s: %w", key.Method, ErrUnsupported)
	}
	key = &keys[i]
	if key.URI != f.key.name {
		secret, _, err := f.get(ctx, f.list.base, key.URI, nil, 1<<10)
		if err == nil && len(secret) < aes.BlockSize {
			err = fmt.Errorf("it has %d bytes", len(secret))
		}
		if err != nil {
			return nil, fmt.Errorf("its key: %w", err)
		}
		f.key = resource{key.URI, secret[:aes.BlockSize]} // a line end may follow
	}
	data, _, err := f.get(ctx, f.list.base, uri, part, limit)
	if err != nil {
		return nil, err
	}
	iv := binary.BigEndian.AppendUint64(make([]byte, 8), f.next)
	if key.IV != "" { // the parser has checked that it is hexadecimal
		digits := strings.Repeat("0", 2*aes.BlockSize) + key.IV[2:]
		iv, _ = hex.DecodeString(digits[len(digits)-2*aes.BlockSize:])
	}
	return decrypt(data, f.key.data, iv)
}

func decrypt(data, key, iv []byte) ([]byte, error) {
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	if len(data) == 0 || len(data)%aes.BlockSize != 0 {
		return nil, io.ErrUnexpectedEOF
	}
	cipher.NewCBCDecrypter(block, iv).CryptBlocks(data, data)
	if padding := int(data[len(data)-1]); padding <= aes.BlockSize {
		data = data[:len(data)-padding]
	}
	return data, nil
}
