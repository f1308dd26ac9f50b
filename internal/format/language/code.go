package language

import "strings"

// Code returns the ISO 639-2 code that MPEG-TS and MP4 have for a tag; "": it is not known.
func Code(tag string) string {
	base, _, _ := strings.Cut(strings.ToLower(tag), "-")
	if len(base) == 3 && base != "und" && strings.Trim(base, "abcdefghijklmnopqrstuvwxyz") == "" {
		return base
	}
	if _, rest, ok := strings.Cut("\n"+languages, "\n"+base+","); ok {
		return rest[:3]
	}
	return ""
}
