package report

import (
	"testing"
	"time"

	"weir/edge/history"
)

func TestRefusalsHavePlainWords(t *testing.T) {
	for reason, want := range map[string]string{
		"subscriber_package": "Their packages do not include this title.",
		"subscriber_unknown": "The name, the password or the link is wrong.",
		"token_path":         "Token does not cover this path.",
		"of_a_later_release": "",
	} {
		var title history.Title
		title.Part(history.Part{By: history.Reason, Value: reason}).Figures[history.Refusals] = 1
		rows := (&draft{request: &request{zone: time.UTC}}).rowsOf(&title, history.Reason)
		if len(rows) != 1 || rows[0].Value != reason || rows[0].Text != want {
			t.Errorf("%s: %+v, want %q", reason, rows, want)
		}
	}
}
