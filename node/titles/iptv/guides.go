package iptv

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"weir/origin/catalog"
)

// nextURL matches the start of each further URL in a list of them. A URL may have commas of its own.
var nextURL = regexp.MustCompile(`(?i),\s*(https?://)`)

// headerGuides returns the EPG sources in the attributes of EXTM3U. A list must not name a local file.
func headerGuides(header map[string]string) (urls []string) {
	text := cmp.Or(header["url-tvg"], header["x-tvg-url"], header["tvg-url"])
	for url := range strings.FieldsSeq(nextURL.ReplaceAllString(text, " $1")) {
		_, isURL, err := catalog.ParseGuide(url)
		if isURL && err == nil && len(urls) < catalog.MaxGuides && !slices.Contains(urls, url) {
			urls = append(urls, url)
		}
	}
	return urls
}

// Guides returns the URLs of the EPG that a list names, without those that are known.
func Guides(all []Entry, known []string) []string {
	if len(all) == 0 {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(all[0].guides), func(url string) bool { return slices.Contains(known, url) })
}
