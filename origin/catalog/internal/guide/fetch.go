package guide

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"regexp"
	"time"

	"weir/encoder/input"
	"weir/internal/base/redact"
)

const (
	fetchWithin  = 30 * time.Minute
	silentWithin = time.Minute
)

var (
	hasScheme = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9+.-]*://`)
)

// IsURL reports whether a source is not a file.
func IsURL(source string) bool { return hasScheme.MatchString(source) }

// inputOf parses a URL, which may have the options of a channel's input.
func inputOf(url string) (input.Input, error) {
	in, err := input.Parse(url)
	if err != nil || in.Address() == nil {
		return in, errors.New("the URL is not allowed: allowed are http and https URLs, as https://epg.example/guide.xml.gz, and behind a | options such as User-Agent=Kodi")
	}
	return in, nil
}

// Check returns what is wrong with a source. The error does not repeat it.
func Check(source string) (err error) {
	if IsURL(source) {
		_, err = inputOf(source)
	}
	return err
}

// HostOf returns the host of a source, perhaps with a port, or "" for a file.
func HostOf(source string) string {
	if !IsURL(source) {
		return ""
	}
	in, err := inputOf(source)
	if err != nil {
		return ""
	}
	return in.Address().Host
}

// Shown returns what is known to be harmless of a source.
func Shown(source string) string {
	if !IsURL(source) {
		return source
	}
	in, err := inputOf(source)
	if err != nil {
		return "***"
	}
	u := in.Address()
	shown := redact.URL(u.Scheme + "://" + u.Host + u.EscapedPath())
	if u.RawQuery != "" {
		shown += "?" + redact.Hidden
	}
	return shown
}

// validators tell whether a URL has changed.
type validators struct {
	ETag     string `json:"etag,omitempty"`
	Modified string `json:"modified,omitempty"`
	Sum      string `json:"sum,omitempty"` // of the body: many servers send neither field
}

// A download is the result of a request. Without an error or a body, the URL has not changed.
type download struct {
	validators
	body *Spool
	err  error
}

// fetch requests a URL, unless it still fits the validators. hosts is [Wants.Hosts].
func fetch(ctx context.Context, url string, hosts map[string]string, have validators, limit int64, disk Disk) download {
	in, err := inputOf(url)
	if err != nil {
		return download{err: err}
	}
	ctx, stop := context.WithTimeoutCause(ctx, fetchWithin, fmt.Errorf("the download takes more than %.0f minutes", fetchWithin.Minutes()))
	defer stop()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	silent := time.AfterFunc(silentWithin, func() { cancel(errors.New("the server has sent nothing for a minute")) })
	defer silent.Stop()
	failed := func(err error) download {
		if e, ok := errors.AsType[*net.OpError](err); ok && e.Source != nil { // its port would make each error a new one
			err = e.Err
		}
		return download{err: in.Explain(cmp.Or(context.Cause(ctx), err))}
	}

	req, err := http.NewRequestWithContext(ctx, http.MethodGet, in.URL(), nil)
	if err != nil {
		return failed(err)
	}
	req.Close = true
	for name, value := range map[string]string{"Accept-Encoding": "gzip", "If-None-Match": have.ETag, "If-Modified-Since": have.Modified} {
		if value != "" {
			req.Header.Set(name, value)
		}
	}
	client := in.Client()
	if own, isListed := hosts[url]; isListed {
		client = in.ConfinedClient(own)
	}
	resp, err := client.Do(req)
	if err != nil {
		return failed(err)
	}
	defer resp.Body.Close()
	if resp.StatusCode == http.StatusNotModified && have.ETag+have.Modified != "" {
		return download{validators: have}
	} else if resp.StatusCode != http.StatusOK {
		return failed(fmt.Errorf("the server responds with %d %s", resp.StatusCode, http.StatusText(resp.StatusCode)))
	}
	body, sum, from := &Spool{Disk: disk}, sha256.New(), &limited{ctx: ctx, r: resp.Body, limit: limit}
	for to, buffer := io.MultiWriter(body, sum), make([]byte, 64<<10); err != io.EOF; silent.Reset(silentWithin) {
		var n int
		if n, err = from.Read(buffer); err != nil && err != io.EOF {
			return failed(fmt.Errorf("download it: %w", err))
		}
		if _, err := to.Write(buffer[:n]); err != nil {
			return failed(err)
		}
	}
	return download{validators: validators{resp.Header.Get("ETag"), resp.Header.Get("Last-Modified"), hex.EncodeToString(sum.Sum(nil))}, body: body}
}

// digest returns a text that stands for another, and does not reveal it.
func digest(text []byte) string {
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:16])
}
