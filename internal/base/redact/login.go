package redact

import (
	"regexp"
	"strings"
)

var login = regexp.MustCompile(`(?i)^[a-z]+://[^/?#]*@|[?&;]([\w-]*(pass(word)?|pwd|token|secret|api[_-]?key)|key|auth|user(name)?)=`)

// HasLogin reports whether a URL, also one that is escaped for XML, has a user or a parameter that is named like a credential.
// Viewers must not get such a URL from a partner's list or EPG.
func HasLogin(url string) bool { return strings.ContainsAny(url, "@=") && login.MatchString(url) }
