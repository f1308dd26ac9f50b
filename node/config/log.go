package config

import "strings"

const prefixExample = "the start of a path with a slash at both ends, as in /images/"

func checkPathPrefix(s string) error {
	if !strings.HasPrefix(s, "/") || !strings.HasSuffix(s, "/") || strings.ContainsAny(s, "?#*\n") {
		return errorf("%q is not allowed: it is %s", s, prefixExample)
	}
	return nil
}

// checkLog keeps the passwords that IPTV apps write into paths out of the log.
func (c *Edge) checkLog(s *source) {
	if !c.Subscribers.On() {
		return
	}
	for i, prefix := range c.Log.HarmlessPaths {
		switch first, _, _ := strings.Cut(strings.TrimPrefix(prefix, "/"), "/"); first {
		case "", "live", "movie", "series", "timeshift":
			s.badf(item("log.harmless_paths", i), "apps write the passwords of subscribers below %s: list the directories of your site instead", prefix)
		}
	}
}
