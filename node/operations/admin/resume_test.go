package admin

import (
	"errors"
	"net/http"
	"testing"

	"weir/encoder"
	"weir/internal/protocol/api"
)

// refusingEncoder keeps its channels stopped.
type refusingEncoder struct {
	noEncoder
	err error
}

func (e refusingEncoder) SetOnAir(string, bool) error { return e.err }

func (refusingEncoder) Status(string) (encoder.Status, bool) {
	return encoder.Status{State: encoder.Stopped}, true
}

// An operator must not read that a channel is resumed while its encoder stays stopped.
func TestAResumeReportsThatItsRecordWasRefused(t *testing.T) {
	for reason, reported := range map[string]bool{"changed": true, "not_adopted": true, "configured": false, "no_input": false} {
		refusal := api.Errorf(http.StatusConflict, reason, "refused")
		a := channelAPI{encoderAPI{encoder: refusingEncoder{err: refusal}}}
		if err := a.follow("c", true, nil); errors.Is(err, refusal) != reported {
			t.Errorf("%s: %v", reason, err)
		}
	}
}
