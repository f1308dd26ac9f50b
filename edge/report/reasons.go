package report

import (
	"strings"

	"weir/edge/subscribers"
	"weir/internal/protocol/profile"
	"weir/internal/transport/web"
	"weir/token"
)

// explain returns the reason for a refusal in the words of a subscriber's activity, or else in those that the player got;
// or "".
func explain(reason string) string {
	if text := profile.Explain(reason); text != "" {
		return text
	}
	for _, err := range []*web.Error{subscribers.ErrUnknown, subscribers.ErrLoading, subscribers.ErrReading} {
		if err.Reason == reason {
			return sentenceOf(err.Err)
		}
	}
	if err := token.ErrorOf(reason); err != nil {
		return sentenceOf(err)
	}
	return ""
}

func sentenceOf(err error) string {
	text := err.Error()
	return strings.ToUpper(text[:1]) + text[1:] + "."
}
