package drm

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"weir/internal/transport/web"
)

const (
	maxRefusal = 64 << 10 // bytes of a refusal that are read
	maxReason  = 300      // characters of it that are reported
)

var (
	markup = regexp.MustCompile(`<[^<>]*>`)
	// keyText matches 16 bytes in base64 or in hexadecimal. Key IDs have hyphens.
	keyText = regexp.MustCompile(`[\w+/-]{22}==|[[:xdigit:]]{32,}`)
)

// refusal returns the error for a response without keys. It has the server's reason, such as one of the texts that SPEKE
// defines for the status 422.
func (s *Server) refusal(ctx context.Context, resp *web.Response) error {
	text := fmt.Sprint("the response has status ", resp.Status)
	if reason := s.reason(ctx, resp); reason != "" {
		text += fmt.Sprintf(" and says %.*q", maxReason, reason)
	}
	if resp.Status == http.StatusUnauthorized || resp.Status == http.StatusForbidden {
		return fmt.Errorf("%s: check drm.key_server.header_file, or the query of drm.key_server.url", text)
	}
	return errors.New(text)
}

// reason returns the body of a refusal as one line without markup, keys and weir's credentials.
func (s *Server) reason(ctx context.Context, resp *web.Response) string {
	if resp.Body == nil {
		return ""
	}
	body, _ := io.ReadAll(io.LimitReader(web.NewReader(ctx, resp.Body, 0), maxRefusal)) // the status is the fault, and some of a reason helps too
	text := string(body)
	if strings.Contains(text, "PlainValue>") {
		return ""
	}
	for _, secret := range s.credentials() {
		text = strings.ReplaceAll(text, secret, "…")
	}
	text = keyText.ReplaceAllString(text, "…")
	return strings.Join(strings.Fields(markup.ReplaceAllString(text, " ")), " ")
}

// credentials returns the texts by which a server could quote the header's value, or the URL's path or query.
func (s *Server) credentials() (all []string) {
	const shortest = 4 // what is shorter is no secret, and is in many words
	add := func(text string) {
		if len(text) >= shortest {
			all = append(all, text, strings.ReplaceAll(text, "/", `\/`))
		}
	}
	scheme, token, hasScheme := strings.Cut(s.Value, " ")
	if !hasScheme {
		token = s.Value
	}
	add(token)
	if login, err := base64.StdEncoding.DecodeString(token); err == nil && strings.EqualFold(scheme, "Basic") {
		user, password, _ := strings.Cut(string(login), ":")
		add(user)
		add(password)
	}
	add(s.URL.EscapedPath())
	add(s.URL.Path)
	for pair := range strings.SplitSeq(s.URL.RawQuery, "&") {
		value := pair[strings.IndexByte(pair, '=')+1:]
		plain, _ := url.QueryUnescape(value) // what cannot be decoded is quoted as it is
		add(value)
		add(plain)
	}
	slices.SortStableFunc(all, func(a, b string) int { return len(b) - len(a) }) // one may lie within another
	return all
}
