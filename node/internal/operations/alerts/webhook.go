package alerts

import (
	"bytes"
	"context"
	"encoding/json"
	"mime"
	"net/http"
	"regexp"
	"strings"

	"weir/internal/transport/dns"
	"weir/node/config"
)

// How long a text may be. Discord and Telegram count characters, which are never more than the bytes.
const (
	maxDiscord = 2000
	maxChat    = 4000 // Telegram takes 4096, ntfy makes an attachment of more than 4096 bytes, and Slack splits long texts
)

type object = map[string]any

// deliver sends a message to a target, once.
func deliver(ctx context.Context, t config.AlertTarget, m *message) error {
	if t.Format == config.AlertMail {
		return sendMail(ctx, t, m, nil)
	}
	if t.Format == config.AlertNtfy { // the body is the text, which is Markdown only if a field says so
		header := http.Header{"Content-Type": {"text/plain; charset=utf-8"}, "Title": {mime.BEncoding.Encode("utf-8", m.Subject)}}
		if len(m.Began) > 0 {
			header.Set("Priority", "high")
		}
		return call(ctx, http.MethodPost, t.URL.String(), header, []byte(clip(m.Text, maxChat)))
	}
	body, err := json.Marshal(payload(t, m))
	if err != nil {
		return err
	}
	return call(ctx, http.MethodPost, t.URL.String(), http.Header{"Content-Type": {"application/json"}}, body)
}

// discordMarks matches what Discord takes for Markdown, a mention, an emoji or a link, unless a backslash precedes it.
var discordMarks = regexp.MustCompile("[\\\\*_~`|<>\\[\\]@:#]")

// payload returns a message as JSON in which no title becomes markup, a mention or a preview.
func payload(t config.AlertTarget, m *message) any {
	switch t.Format {
	case config.AlertSlack: // these three characters begin its links and mentions, also without mrkdwn
		text := strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;").Replace(m.Text)
		return object{"text": clip(text, maxChat), "mrkdwn": false, "unfurl_links": false, "unfurl_media": false}
	case config.AlertDiscord:
		const suppressEmbeds = 1 << 2
		text := discordMarks.ReplaceAllString(m.Text, `\$0`)
		return object{"content": clip(text, maxDiscord), "allowed_mentions": object{"parse": []string{}}, "flags": suppressEmbeds}
	case config.AlertTelegram: // without parse_mode it is text
		return object{"chat_id": t.URL.Query().Get("chat_id"), "text": clip(m.Text, maxChat), "link_preview_options": object{"is_disabled": true}}
	}
	return m
}

// call makes one request. It follows no redirect, which would take the message elsewhere.
func call(ctx context.Context, method, url string, header http.Header, body []byte) error {
	req, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(body))
	if err != nil {
		return err
	}
	req.Header = header
	req.Header.Set("User-Agent", "weir")
	client := http.Client{
		Transport:     &http.Transport{Proxy: http.ProxyFromEnvironment, DialContext: dns.Dial(testTimeout), MaxResponseHeaderBytes: 64 << 10, DisableKeepAlives: true},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	resp, err := client.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode/100 == 2 {
		return nil
	}
	return errorOf(resp)
}
