package alerts

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net/url"
	"strings"

	"weir/internal/base/redact"
	"weir/node/config"
)

// shortestToken keeps words such as "services" or "webhooks" from being hidden wherever a problem has them.
const shortestToken = 12

// secretsOf returns what no message may have.
func secretsOf(cfg config.Alerts) (all redact.Secrets) {
	for _, text := range append([]string{cfg.Heartbeat}, cfg.To...) {
		for _, secret := range secretsIn(text) {
			if len(secret) >= shortestToken {
				all = append(all, secret)
			}
		}
	}
	return all
}

// secretsIn returns the parts of a URL that a server might repeat, also in the encodings of URLs and logins.
func secretsIn(text string) redact.Secrets {
	u, err := url.Parse(text)
	if err != nil {
		return redact.Secrets{text}
	}
	all := redact.Secrets(strings.Split(u.Path+"/"+u.EscapedPath(), "/"))
	for _, name := range strings.Split(u.Path, "/") {
		if _, token, found := strings.Cut(name, ":"); found { // as in Telegram's botID:TOKEN
			all = append(all, token)
		}
	}
	if password, has := u.User.Password(); has {
		encode := base64.StdEncoding.EncodeToString
		all = append(all, password, encode([]byte(password)), encode([]byte("\x00"+u.User.Username()+"\x00"+password)),
			encode([]byte(u.User.Username()+":"+password)))
	} else if u.User != nil { // a token
		all = append(all, u.User.Username(), base64.StdEncoding.EncodeToString([]byte(u.User.Username()+":")))
	}
	if strings.HasPrefix(u.Scheme, "http") {
		for _, values := range u.Query() {
			for _, value := range values {
				all = append(all, value, url.QueryEscape(value))
			}
		}
	}
	return all
}

// explain returns the error of a request for a URL as one bounded line, without that URL's secrets.
func explain(ctx context.Context, err error, target string) error {
	if err == nil {
		return nil
	}
	if advised, ok := errors.AsType[advisedError](err); ok {
		return fmt.Errorf("%w: %s", explain(ctx, advised.error, target), advised.advice)
	}
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return errors.New("it does not respond in time")
	}
	if quoting, ok := errors.AsType[*url.Error](err); ok { // it has the whole URL
		err = quoting.Err
	}
	return errors.New(plain(secretsIn(target).Text(err.Error()), maxText/2))
}
