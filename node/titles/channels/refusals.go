package channels

import (
	"context"
	"time"

	"weir/internal/base/problem"
)

const (
	// maxRefusals is how many refused inputs are named. A partner's list may have thousands.
	maxRefusals = 5
	rulesWithin = time.Second
)

// Refusals returns a warning for each input whose server weir refuses, which no retry will change.
func (t *Transcoder) Refusals() (warnings problem.List) {
	e := t.encoder.Load()
	if e == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), rulesWithin)
	defer cancel()
	for i, r := range e.RefusedInputs(ctx) {
		if i == maxRefusals {
			return append(warnings, problem.New(problem.MoreInputsRefused, "",
				"weir refuses the inputs of further channels for their certificates or addresses"))
		}
		warnings = append(warnings, problem.Newf(problem.InputRefused, r.Channel+" "+r.Input,
			"channel %s: weir refuses its input %s: %v", r.Channel, r.Input, r.Err))
	}
	return warnings
}
