package profile

import "strings"

// WrongPassword is the reason of a login with a subscriber's name and another password. Only a viewer who has the link
// receives this code, since it tells them that the name exists.
const WrongPassword = "wrong_password"

// The reasons of the errors that an edge passes on from an origin. It does not read their own codes.
const (
	NotOnAir    = "not_on_air"
	OriginError = "origin_error"
)

// Explain returns in plain words why a subscriber was refused. It returns "" for the reasons that are not noted, since they
// do not keep a customer from watching.
func Explain(reason string) string {
	switch reason {
	case WrongPassword:
		return "The password was wrong."
	case "rate_login":
		return "The login was not checked, after too many wrong passwords."
	case "subscriber_package":
		return "Their packages do not include this title."
	case "subscriber_pass_ended":
		return "Their pass for this title had ended."
	case "subscriber_expired":
		return "The subscription had expired."
	case "subscriber_suspended":
		return "The subscription was suspended."
	case "subscriber_streams":
		return "More streams were playing than the subscription allows."
	case "territory":
		return "The title or their package is not available in the country of their address."
	case "age_limit":
		return "The age limit of the child's profile does not allow this title."
	case "token_rendition":
		return "The quality is above the limit of the subscription."
	case "session_refused":
		return "Your authorization hook refused the session."
	case "session_ended":
		return "An operator had ended their session."
	case "address_blocked":
		return "An operator had blocked their address."
	case "no_such_stream":
		return "The app requested a title that no longer exists: it has to reload its lists."
	case "rate_address", "rate_token":
		return "Their address or their link made too many requests."
	case "busy", "fallback":
		return "The edge was overloaded."
	case NotOnAir:
		return "The channel was not on air, or the origin had no such title."
	case OriginError:
		return "The origin could not serve this title."
	case "no_origin":
		return "The edge has no origin."
	}
	switch family, _, _ := strings.Cut(reason, "_"); family {
	case "overload":
		return "The edge was overloaded."
	case "upstream":
		return "The edge could not get this from an origin."
	}
	return ""
}
