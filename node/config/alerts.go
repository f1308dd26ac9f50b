package config

import (
	"cmp"
	"net/mail"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
)

// Alerts is where the service sends its problems. All its values are secrets.
type Alerts struct {
	To        []string `yaml:"to" kind:"alert" live:"true"`
	Heartbeat string   `yaml:"heartbeat" kind:"heartbeat" live:"true"`
}

// The values of [AlertTarget.Format].
const (
	AlertMail     = "mail"
	AlertSlack    = "slack"
	AlertDiscord  = "discord"
	AlertTelegram = "telegram"
	AlertNtfy     = "ntfy"
	AlertJSON     = "json"
)

const (
	maxAlertTargets = 8
	maxAlertURL     = 2048 // bytes
	maxRecipients   = 20

	mailExample      = "smtp://USER:PASSWORD@mail.example.com:587?from=weir@example.com&to=you@example.com"
	alertExample     = "the URL of a webhook, or of a mail server as in " + mailExample
	heartbeatExample = "an https URL, as in https://monitor.example/ping/SECRET"
)

// An AlertTarget is an item of [Alerts.To].
type AlertTarget struct {
	Format string
	URL    *url.URL // without its fragment

	From  *mail.Address
	To    []*mail.Address
	NoTLS bool // a mail server's offer of STARTTLS is ignored
}

// AlertsOf returns the alerts of an *Origin, an *Edge or a *Serve.
func AlertsOf(c any) Alerts {
	switch c := c.(type) {
	case *Serve:
		return c.Edge.Alerts
	case *Edge:
		return c.Alerts
	}
	return c.(*Origin).Alerts
}

// ParseAlertTarget reads an item of [Alerts.To]. Its errors repeat nothing of it.
func ParseAlertTarget(text string) (t AlertTarget, err error) {
	t.URL, err = parseSecretURL(text, alertExample, "http", "https", "smtp", "smtps")
	if err != nil {
		return t, err
	}
	if strings.HasPrefix(t.URL.Scheme, "smtp") {
		err = t.readMail()
	} else {
		err = t.readWebhook()
	}
	return t, err
}

func checkAlertTarget(text string) error {
	_, err := ParseAlertTarget(text)
	return err
}

func checkHeartbeat(text string) error {
	_, err := parseSecretURL(text, heartbeatExample, "http", "https")
	return err
}

const encodeHint = "in a user or a password, write / as %2F, ? as %3F, # as %23, % as %25 and a blank as %20"

func parseSecretURL(text, example string, schemes ...string) (*url.URL, error) {
	u, err := url.Parse(text)
	switch {
	case len(text) > maxAlertURL:
		return nil, errorf("has a URL of more than %d bytes", maxAlertURL)
	case strings.Contains(text, Masked):
		return nil, errorf("has %s in the place of a secret: give the whole URL", Masked)
	case err != nil || strings.Contains(text, " "):
		return nil, errorf("has a URL that cannot be read: %s", encodeHint)
	case u.Hostname() == "" || !slices.Contains(schemes, u.Scheme):
		return nil, errorf("must be %s", example)
	}
	if port, err := strconv.ParseUint(cmp.Or(u.Port(), "1"), 10, 16); err != nil || port == 0 {
		return nil, errorf("has a URL whose port is not from 1 to 65535")
	}
	return u, nil
}

func (t *AlertTarget) readWebhook() error {
	u := t.URL
	format, named := strings.CutPrefix(u.Fragment, "format=")
	if u.Fragment != "" && (!named || !slices.Contains([]string{AlertSlack, AlertDiscord, AlertTelegram, AlertNtfy, AlertJSON}, format)) {
		return errorf("has a webhook with something unknown after #: allowed are #format=slack, discord, telegram, ntfy and json")
	}
	t.Format, u.Fragment = cmp.Or(format, formatOf(u)), ""
	switch {
	case t.Format == AlertTelegram && (!strings.HasSuffix(u.Path, "/sendMessage") || u.Query().Get("chat_id") == ""):
		return errorf("needs for Telegram a URL as in https://api.telegram.org/botTOKEN/sendMessage?chat_id=CHAT")
	case t.Format == AlertNtfy && strings.Trim(u.Path, "/") == "":
		return errorf("needs for ntfy a URL with a topic, as in https://ntfy.sh/TOPIC")
	}
	return nil
}

// formatOf recognises a service by its host, or by its path, which a proxy keeps.
func formatOf(u *url.URL) string {
	host := strings.ToLower(u.Hostname())
	isDiscord := strings.HasPrefix(u.Path, "/api/") && strings.Contains(u.Path, "/webhooks/") &&
		(strings.HasSuffix("."+host, ".discord.com") || strings.HasSuffix("."+host, ".discordapp.com"))
	switch {
	case host == "hooks.slack.com" || host == "hooks.slack-gov.com" || isDiscord && strings.HasSuffix(u.Path, "/slack"):
		return AlertSlack
	case isDiscord:
		return AlertDiscord
	case host == "api.telegram.org" || strings.HasPrefix(u.Path, "/bot") && strings.HasSuffix(u.Path, "/sendMessage"):
		return AlertTelegram
	case strings.HasPrefix(host, "ntfy."):
		return AlertNtfy
	}
	return AlertJSON
}

func (t *AlertTarget) readMail() error {
	t.Format = AlertMail
	u := t.URL
	query, err := url.ParseQuery(strings.ReplaceAll(u.RawQuery, "+", "%2B")) // as in ops+weir@example.com
	if err != nil || strings.Trim(u.Path, "/") != "" || u.Fragment != "" {
		return errorf("has a mail server that is not as in %s: %s", mailExample, encodeHint)
	}
	for name := range query {
		if name != "from" && name != "to" && (name != "tls" || query.Get(name) != "off") {
			return errorf("has a mail server with an unknown parameter: allowed are from, to and tls=off")
		}
	}
	t.From, err = mail.ParseAddress(query.Get("from"))
	if err != nil {
		return errorf("has a mail server without a sender: add one address, as in from=weir@example.com")
	}
	t.To, err = mail.ParseAddressList(strings.Join(query["to"], ","))
	if err != nil || len(t.To) == 0 || len(t.To) > maxRecipients {
		return errorf("needs for a mail server 1 to %d recipients, as in to=ann@example.com,bob@example.com", maxRecipients)
	}
	t.NoTLS = query.Has("tls")
	if t.NoTLS && u.Scheme == "smtps" {
		return errorf("has tls=off with smtps://, which always has TLS: write smtp://")
	}
	return nil
}

func (a *Alerts) check(s *source) {
	if len(a.To) > maxAlertTargets {
		s.badf(AlertsKey, "has %d targets: at most %d are allowed", len(a.To), maxAlertTargets)
	}
	if len(slices.Compact(slices.Sorted(slices.Values(a.To)))) < len(a.To) {
		s.badf(AlertsKey, "has a target twice, which would get each message twice")
	}
}

// checkAlerts refuses the section that weir serve would ignore.
func (c *Serve) checkAlerts(s *source) {
	if a := &c.Origin.Alerts; len(a.To) > 0 || a.Heartbeat != "" {
		s.badf("origin.alerts", "belongs below edge in this file, so that joined machines inherit it: move it to edge.alerts")
	}
}

// MaskedAlert returns what may be shown of a target or a heartbeat: its server, and of mail the addresses.
func MaskedAlert(text string) string {
	t, err := ParseAlertTarget(text)
	switch {
	case t.URL == nil || err != nil && t.Format == AlertMail:
		return Masked
	case t.Format != AlertMail:
		return t.URL.Scheme + "://" + t.URL.Host + "/" + Masked
	case t.URL.User == nil:
		return text
	}
	return t.URL.Scheme + "://" + Masked + "@" + t.URL.Host + "?" + t.URL.RawQuery
}

// MaskedAlerts returns what may be shown of targets. Those that would look alike get their number.
func MaskedAlerts(targets []string) []string {
	out := make([]string, len(targets))
	for i, text := range targets {
		shown := MaskedAlert(text)
		if slices.Contains(out, shown) {
			shown = item(shown+"#", i+1)
		}
		out[i] = shown
	}
	return out
}

// maskedAlerts returns a value of [AlertsKey] or [HeartbeatKey] without its secrets.
func maskedAlerts(value any) any {
	if text, ok := value.(string); ok && text != "" {
		return MaskedAlert(text)
	}
	list, ok := value.([]any)
	if !ok {
		return value
	}
	out := make([]any, len(list))
	for i, shown := range MaskedAlerts(alertTexts(list)) {
		out[i] = shown
	}
	return out
}

func alertTexts(list []any) []string {
	texts := make([]string, len(list))
	for i, target := range list {
		texts[i], _ = target.(string)
	}
	return texts
}

// unmaskAlerts puts the former URLs in the place of their masks.
func unmaskAlerts(n *yaml.Node, former any) {
	all, isList := former.([]any)
	if !isList {
		all = []any{former}
	}
	masked := maskedAlerts(all).([]any)
	for _, typed := range append([]*yaml.Node{n}, n.Content...) {
		if i := slices.Index(masked, any(typed.Value)); i >= 0 && typed.Value != Masked {
			*typed = *nodeOfJSON(all[i])
		} else if whole, ok := withFormerLogin(typed.Value, alertTexts(all)); ok {
			*typed = *nodeOfJSON(whole)
		}
	}
}

// withFormerLogin returns a mail target whose addresses were edited, with its login in the place of the mask. That has to
// be the only one for its server, and goes to no other server, and not without the TLS that it had.
func withFormerLogin(typed string, former []string) (whole string, ok bool) {
	server, query, _ := strings.Cut(typed, "?")
	for _, text := range former {
		was, err := ParseAlertTarget(text)
		if err != nil || was.Format != AlertMail || was.URL.User == nil || !strings.HasPrefix(MaskedAlert(text), server+"?") {
			continue
		}
		login, _, _ := strings.Cut(text, "?")
		edited := login + "?" + query
		is, _ := ParseAlertTarget(edited) // the caller reports what is wrong with the addresses
		if is.NoTLS && !was.NoTLS || ok && edited != whole {
			return "", false
		}
		whole, ok = edited, true
	}
	return whole, ok
}
