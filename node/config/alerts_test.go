package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestTheFormatOfATargetIsRecognised(t *testing.T) {
	for url, want := range map[string]string{
		"https://hooks.slack.com/services/T/B/x":                 AlertSlack,
		"https://discord.com/api/webhooks/1/x":                   AlertDiscord,
		"https://discord.com/api/v10/webhooks/1/x/slack":         AlertSlack,
		"https://api.telegram.org/bot1:x/sendMessage?chat_id=-1": AlertTelegram,
		"https://ntfy.sh/x":                                      AlertNtfy,
		"https://push.example/x#format=ntfy":                     AlertNtfy,
		"http://10.0.0.1:8000/x":                                 AlertJSON,
		"smtps://a@b.example:pw@mail.example?from=a@b&to=c@d":    AlertMail,
	} {
		if got, err := ParseAlertTarget(url); err != nil || got.Format != want {
			t.Errorf("%s: %q, %v", url, got.Format, err)
		}
	}
}

func TestAWrongTargetIsRefusedWithoutRepeatingIt(t *testing.T) {
	for url, want := range map[string]string{
		"hunter2":                                            "must be the URL",
		"ftp://a.example/hunter2":                            "must be the URL",
		"https://a.example:99999/hunter2":                    "port",
		"https://a.example/hunter2#format=teams":             "#format=slack",
		"https://a.example/***":                              "give the whole URL",
		"https://api.telegram.org/bothunter2":                "chat_id",
		"smtp://ann:hunter2#x@mail.example?from=a@b&to=c@d":  "%23",
		"smtp://ann:12/hunter2@mail.example?from=a@b&to=c@d": "%2F",
		"smtp://ann:hunter2@mail.example?to=c@d":             "sender",
		"smtp://ann:hunter2@mail.example?from=a@b":           "recipients",
		"smtp://mail.example?from=a@b&to=c@d%0D%0ABcc:e@f":   "recipients",
		"smtp://mail.example?from=a@b&to=c@d&pw=hunter2":     "unknown parameter",
	} {
		_, err := ParseSetting(AlertsKey, url, nil)
		if text := fmt.Sprint(err); !strings.Contains(text, want) || strings.Contains(text, "hunter2") {
			t.Errorf("%s: %v", url, err)
		}
	}
}

func TestTargetsAreShownMaskedAndKeepTheirSecretsWhenSentBack(t *testing.T) {
	const mail, heartbeat = "smtp://ann:hunter2@mail.example?from=a@b&to=c@d,e@f", "https://monitor.example/hunter2"
	to, err := ParseSetting(AlertsKey, "https://ntfy.sh/hunter2a, https://ntfy.sh/hunter2b,"+mail, nil)
	if err != nil {
		t.Fatal(err)
	}
	c, err := With(AnyEdge(), Service{Settings: Values{AlertsKey: to, HeartbeatKey: heartbeat}})
	if err != nil {
		t.Fatal(err)
	}
	if shown := fmt.Sprint(ListSettings(c), SettingsOf(c), string(c.Effective())); strings.Contains(shown, "hunter2") {
		t.Errorf("a secret is shown: %s", shown)
	}
	kept, err := ParseSetting(AlertsKey, maskedAlerts(to).([]any)[1:], to)
	if want := "[https://ntfy.sh/hunter2b " + mail + "]"; fmt.Sprint(kept) != want {
		t.Errorf("got %v, %v", kept, err)
	}
	for typed, want := range map[string]string{
		"smtp://***@mail.example?from=a@b&to=new@d":       "[smtp://ann:hunter2@mail.example?from=a@b&to=new@d]",
		"smtp://***@mail.example?from=a@b":                "recipients",
		"smtp://***@other.example?from=a@b&to=c@d":        "give the whole URL",
		"smtp://***@mail.example:25?from=a@b&to=c@d":      "give the whole URL",
		"smtp://***@mail.example?from=a@b&to=c@d&tls=off": "give the whole URL",
	} {
		got, err := ParseSetting(AlertsKey, typed, to)
		if !strings.Contains(fmt.Sprint(got, err), want) || strings.Contains(fmt.Sprint(err), "hunter2") {
			t.Errorf("%s: got %v, %v, want %s", typed, got, err, want)
		}
	}
	twoLogins := []any{mail, "smtp://bob:secret@mail.example?from=a@b&to=g@h"}
	if got, err := ParseSetting(AlertsKey, "smtp://***@mail.example?from=a@b&to=new@d", twoLogins); err == nil {
		t.Errorf("one of two logins was guessed: %v", got)
	}
	if kept, err := ParseSetting(HeartbeatKey, maskedAlerts(heartbeat), heartbeat); kept != heartbeat {
		t.Errorf("got %v, %v", kept, err)
	}
}
