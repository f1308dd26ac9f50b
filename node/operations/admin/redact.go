package admin

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"weir/internal/protocol/api"
	"weir/internal/protocol/lineup"
)

// redact returns the body of a response, or of an error, without what its caller may not see. It works on the text, so it
// also holds for what another node has sent.
func (g *guard) redact(op *api.Operation, r *http.Request, by caller, text []byte) ([]byte, error) {
	switch op.Redact {
	case api.Nothing:
	case api.URLPaths:
		if g.isReader(by) {
			return withoutPaths(text), nil
		}
	case api.SubscriberLink:
		if by.ReadOnly {
			return withoutField(text, "link")
		}
	case api.Arguments:
		if by.ReadOnly { // a flag may have a password in it
			text, _, _ = bytes.Cut(text, []byte{0})
		}
	case api.AllButState:
		if g.mayRead(r) != nil {
			return onlyState(text)
		}
	default:
		panic("BUG: operation " + op.ID + " has an unknown redaction")
	}
	return text, nil
}

// urlChar is a character of a URL in JSON or YAML, which may be escaped.
const urlChar = `(?:[^\s"\\]|\\[\\u])`

// urlInText matches a URL from its colon on, without the punctuation that follows it. The groups are its host, and what
// stands behind that.
var urlInText = regexp.MustCompile(`://(?:[^\s"/]*@)?([^\s"/\\?#]*)([/?#]` + urlChar + `*(?:[^\s"\\:,.;')\]]|\\\\))?`)

// restOfString matches JSON up to the end of the string within which it begins.
var restOfString = regexp.MustCompile(`^(?:[^"\\\n]|\\.)*`)

// isReader reports whether a caller must not see the paths of URLs. Package input masks the secrets that it
// recognises, but any word of a path may be one.
func (g *guard) isReader(c caller) bool {
	return c.ReadOnly && (c.token != nil || g.closed)
}

// withoutPaths returns JSON or YAML in which each URL has *** for its path and its query, and no user. An image has the
// path of the origin's copy instead, by which the page still shows it.
func withoutPaths(text []byte) (out []byte) {
	for {
		m := urlInText.FindSubmatchIndex(text)
		if m == nil {
			return append(out, text...)
		}
		before, host, end := text[:m[0]], text[m[2]:m[3]], m[1]
		start := len(bytes.TrimRightFunc(before, unicode.IsLetter))
		scheme := strings.ToLower(string(before[start:]))
		if m[4] >= 0 && strings.HasPrefix(scheme, "http") && beginsString(before[:start]) {
			rest := restOfString.Find(text[m[0]:])                                   // partners leave spaces in URLs
			if isImageField(before[:start]) || !bytes.Contains(rest, []byte(": ")) { // else it is a message
				end = m[0] + len(rest)
			}
		}
		switch {
		case isImageField(before[:start]) && end < len(text) && text[end] == '"':
			var url string
			_ = json.Unmarshal(text[start-1:end+1], &url) // else no image has the path
			out = append(append(out, before[:start]...), lineup.ImagePath(url)...)
		case !strings.HasPrefix(scheme, "http") && (m[4] < 0 || text[m[4]] != '/'): // the sender and the options of UDP are no secrets
			out = append(out, text[:end]...)
		case m[4] < 0:
			out = fmt.Appendf(out, "%s://%s", before, host)
		default:
			out = fmt.Appendf(out, "%s://%s/***", before, host)
		}
		text = text[end:]
	}
}

// beginsString reports whether JSON ends with the quote before a string, and not with one within it.
func beginsString(text []byte) bool {
	return bytes.HasSuffix(text, []byte(`"`)) && !bytes.HasSuffix(text, []byte(`\"`))
}

// isImageField reports whether JSON ends where the URL of an image begins.
func isImageField(text []byte) bool {
	return slices.ContainsFunc([]string{"logo", "poster", "backdrop", "image"}, func(key string) bool {
		return bytes.HasSuffix(text, []byte(`"`+key+`": "`))
	})
}

// withoutField returns a JSON object without one of its fields.
func withoutField(text []byte, name string) ([]byte, error) {
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(text, &fields); err != nil {
		return nil, err
	}
	delete(fields, name)
	d, err := jsonOf(fields)
	return d.text, err
}

// onlyState returns a [Status] that says whether the node is ready, and not why.
func onlyState(text []byte) ([]byte, error) {
	var whole Status
	if err := json.Unmarshal(text, &whole); err != nil {
		return nil, err
	}
	brief := Status{State: whole.State}
	if len(whole.Reasons) > 0 {
		brief.Reasons = []string{"weir status or an admin token shows why"}
	}
	d, err := jsonOf(brief)
	return d.text, err
}
