package guide

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// A date is the digits of XMLTV (YYYYMMDDhhmmss, or a beginning of that) or those of ISO 8601, and perhaps a zone.
var (
	datePattern   = regexp.MustCompile(`^(\d{4})[-/]?(\d\d)[-/]?(\d\d)(?:[T ]?(\d\d)(?::?(\d\d)(?::?(\d\d)(?:[.,]\d+)?)?)?)?\s*([-+A-Za-z].*)?$`)
	offsetPattern = regexp.MustCompile(`^(?:UTC|GMT)?\s*([-+])(\d\d?):?(\d\d)?$`)
)

// zoneNames are abbreviations with one meaning in EPGs, in hours east. The DTD of XMLTV says that BST is British.
// CST and IST each have several.
var zoneNames = map[string]int{
	"Z": 0, "UT": 0, "UTC": 0, "GMT": 0, "WET": 0, "BST": 1, "WEST": 1, "CET": 1, "MET": 1, "MEZ": 1, "CEST": 2, "MEST": 2, "MESZ": 2,
	"EET": 2, "EEST": 3, "MSK": 3, "JST": 9, "KST": 9, "AEST": 10, "AEDT": 11, "NZST": 12, "NZDT": 13,
	"EST": -5, "EDT": -4, "CDT": -5, "MST": -7, "MDT": -6, "PST": -8, "PDT": -7,
}

// parseDate reads a programme's start or stop. One that names no zone is in zone.
func parseDate(text string, zone *time.Location) (time.Time, error) {
	if t, ok := parseUsualDate(text); ok {
		return t, nil
	}
	return parseAnyDate(text, zone)
}

// parseUsualDate reads the form that nearly all EPGs have. The patterns would take half of the time of reading an EPG.
func parseUsualDate(text string) (_ time.Time, ok bool) {
	if len(text) != len("20060102150405 -0700") || text[14] != ' ' || text[15] != '+' && text[15] != '-' {
		return time.Time{}, false
	}
	ok = true
	number := func(from, to, least, most int) (n int) {
		for _, c := range []byte(text[from:to]) {
			n, ok = 10*n+int(c-'0'), ok && c >= '0' && c <= '9'
		}
		ok = ok && n >= least && n <= most
		return n
	}
	day := number(6, 8, 1, 31)
	t := time.Date(number(0, 4, 1970, 2999), time.Month(number(4, 6, 1, 12)), day, number(8, 10, 0, 23), number(10, 12, 0, 59), number(12, 14, 0, 59), 0, time.UTC)
	east := time.Duration(60*number(16, 18, 0, 14)+number(18, 20, 0, 59)) * time.Minute
	if text[15] == '-' {
		east = -east
	}
	return t.Add(-east), ok && t.Day() == day
}

func parseAnyDate(text string, zone *time.Location) (time.Time, error) {
	m := datePattern.FindStringSubmatch(strings.TrimSpace(text))
	if m == nil {
		return time.Time{}, fmt.Errorf("%.40q is not a date as 20261125201500 +0100", text)
	}
	var n [6]int
	for i := range n {
		n[i], _ = strconv.Atoi(m[i+1]) // what is left out is 0
	}
	if m[7] != "" {
		east, ok := secondsEast(strings.ToUpper(m[7]))
		if !ok {
			return time.Time{}, fmt.Errorf("%.40q has an unknown or ambiguous time zone: write it as +0100", text)
		}
		zone = time.FixedZone("", east)
	}
	day := time.Date(n[0], time.Month(n[1]), n[2], 0, 0, 0, 0, time.UTC)
	midnight := n[3] == 24 && n[4] == 0 && n[5] == 0
	if n[0] < 1970 || n[0] > 2999 || int(day.Month()) != n[1] || n[3] > 23 && !midnight || n[4] > 59 || n[5] > 60 {
		return time.Time{}, fmt.Errorf("%.40q is no day or time that exists: the order is year, month, day", text)
	}
	return time.Date(n[0], time.Month(n[1]), n[2], n[3], n[4], n[5], 0, zone).UTC(), nil
}

func secondsEast(zone string) (int, bool) {
	if hours, ok := zoneNames[zone]; ok {
		return hours * 3600, true
	}
	m := offsetPattern.FindStringSubmatch(zone)
	if m == nil {
		return 0, false
	}
	hours, _ := strconv.Atoi(m[2])
	minutes, _ := strconv.Atoi(m[3])
	east := hours*3600 + minutes*60
	if m[1] == "-" {
		east = -east
	}
	return east, hours <= 14 && minutes <= 59
}
