package config

import (
	"net/url"
	"strings"
	"unicode"
)

const (
	maxShopURL  = 500 // bytes; the QR code of a longer one is too fine to scan from a sofa
	shopExample = "an http or https URL, as in https://shop.example.com/renew?name={subscriber}&title={title}"
)

// shopURL checks a URL to which the app sends customers. Its errors do not repeat the value, which may have a password.
func shopURL(text string) (string, error) {
	text = trimPasted(text)
	filled := strings.NewReplacer("{subscriber}", "x", "{title}", "x").Replace(text)
	u, err := url.Parse(filled)
	switch {
	case err != nil, u.Scheme != "http" && u.Scheme != "https", u.Hostname() == "":
		return text, errorf("is not %s", shopExample)
	case len(text) > maxShopURL:
		return text, errorf("has more than %d bytes, which are too many for a QR code", maxShopURL)
	case strings.ContainsFunc(text, func(r rune) bool { return r == ' ' || r == '\\' || !unicode.IsPrint(r) }):
		return text, errorf("has a blank, a backslash or an invisible character: write a blank as %%20")
	case u.User != nil:
		return text, errorf("has a user or a password, which all viewers could read")
	case strings.ContainsAny(filled, "{}"):
		return text, errorf("has a placeholder that weir does not know: there are {subscriber} and {title}")
	case !strings.HasPrefix(text[len(u.Scheme+"://"):], u.Host):
		return text, errorf("has a placeholder in its host: put it into the path or the query")
	}
	return u.Scheme + text[len(u.Scheme):], nil
}
