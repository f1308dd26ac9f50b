package compare

import (
	"fmt"
	"strings"
	"testing"
)

func TestTheTargetsOfAlertsAreComparedWithoutTheirSecrets(t *testing.T) {
	targets := `["https://hooks.slack.com/services/T0/B0/hunter2", "https://discord.com/api/webhooks/1/hunter2", "https://ntfy.sh/hunter2#format=ntfy",
		"https://api.telegram.org/bot1:hunter2/sendMessage?chat_id=1", "smtp://ann:hunter2@mail.example:587?from=a@b&to=c@d",
		"smtps://a@b.example:hunter2@mail.example?from=a@b&to=c@d", "https://a.example/hook?sig=hunter2", "https://a.example/eyJ.hunter2"]`
	got := Values("setting", []byte(targets), []byte(`"https://monitor.example/ping/hunter2"`))
	if text := fmt.Sprint(got); len(got) != 1 || strings.Contains(text, "hunter2") {
		t.Error(text)
	}
}
