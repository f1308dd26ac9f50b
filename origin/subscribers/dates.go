package subscribers

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// The orders of dates that end with their year.
const (
	dayFirst   = "dmy"
	monthFirst = "mdy"
)

var (
	// dateForm has the three parts of a date with the first sign between them, then hour, minute, second, am or pm, and zone.
	dateForm = regexp.MustCompile(`^(?:[a-z]{3,9},? )??(\d{1,4}|\pL{3,9})(?:st|nd|rd|th)?(\. ?|[-/ ])(\d{1,2}|\pL{3,9})(?:st|nd|rd|th)?(?:[.,] ?|[-/ ])(\d{1,4})` +
		`(?:(?:t|,? )(\d{1,2}):(\d\d)(?::(\d\d)(?:[.,]\d+)?)? ?([ap]m)? ?(z|utc|gmt|(?:utc|gmt)?[+-]\d\d(?::?\d\d)?)?)?$`)
	numberForm = regexp.MustCompile(`^(\d+)([.,]\d+)?$`)

	errNoDate = errors.New("it is not a date: write it as 2027-01-31 or 2027-01-31 18:00, or as never")
)

// A calendar reads the dates of one file.
type calendar struct {
	zone  *time.Location
	order string // "": it is not known
}

// orderOf returns the order that a date proves, or "".
func orderOf(cell string) string {
	if len(cell) > 4 && isDigits(cell[:4]) {
		return ""
	}
	m := dateForm.FindStringSubmatch(foldDate(cell))
	if m == nil || !isDigits(m[1]+m[3]) {
		return ""
	}
	switch a, b := number(m[1]), number(m[3]); {
	case a > 12 && b <= 12:
		return dayFirst
	case b > 12 && a <= 12:
		return monthFirst
	}
	return ""
}

func foldDate(cell string) string { return strings.ToLower(strings.Join(strings.Fields(cell), " ")) }

func number(digits string) int {
	n, _ := strconv.Atoi(digits) // what is missing is 0
	return n
}

// read returns an expiry as a request has it. A date without a time lasts to the end of its day.
func (c calendar) read(cell string) (string, error) {
	if len(cell) == len(time.DateOnly) { // the usual form, which parse would take ten times as long for
		if day, err := time.Parse(time.DateOnly, cell); err == nil {
			return time.Date(day.Year(), day.Month(), day.Day(), 23, 59, 59, 0, c.zone).UTC().Format(time.RFC3339), nil
		}
	} else if _, err := time.Parse(time.RFC3339, cell); err == nil {
		return cell, nil
	}
	cell, _ = readText(cell)
	cell = foldDate(cell)
	if isNone(cell) || strings.HasPrefix(cell, "0000-00-00") { // MySQL's date for none
		return "", nil
	}
	t, err := c.parse(cell)
	return t.UTC().Format(time.RFC3339), err
}

func (c calendar) parse(cell string) (time.Time, error) {
	if m := numberForm.FindStringSubmatch(cell); m != nil {
		return c.fromNumber(m[1], strings.Replace(m[2], ",", ".", 1))
	}
	m := dateForm.FindStringSubmatch(cell)
	if m == nil && isMangled(strings.ToUpper(cell)) {
		return time.Time{}, errors.New("a spreadsheet has changed it: export the file again, with this column formatted as text")
	} else if m == nil {
		return time.Time{}, errNoDate
	}
	year, month, day, err := c.date(m[1], m[2], m[3], m[4])
	if err != nil {
		return time.Time{}, err
	}
	clock := []int{23, 59, 59}
	if m[5] != "" {
		clock = []int{number(m[5]), number(m[6]), number(m[7])}
	}
	if m[8] != "" && clock[0] <= 12 {
		clock[0] = clock[0]%12 + map[string]int{"pm": 12}[m[8]]
	}
	zone := c.zone
	if offset := strings.ReplaceAll(strings.TrimLeft(m[9], "zutcgm"), ":", "") + "00000"; m[9] != "" {
		seconds := 3600*number(offset[1:3]) + 60*number(offset[3:5])
		if offset[0] == '-' {
			seconds = -seconds
		}
		zone = time.FixedZone("", seconds)
	}
	return checkedTime(year, month, day, clock, zone)
}

func checkedTime(year, month, day int, clock []int, zone *time.Location) (time.Time, error) {
	if d := time.Date(year, time.Month(month), day, 0, 0, 0, 0, time.UTC); int(d.Month()) != month || d.Day() != day || clock[0] > 23 || max(clock[1], clock[2]) > 59 {
		return d, errors.New("there is no such date or time")
	}
	return time.Date(year, time.Month(month), day, clock[0], clock[1], clock[2], 0, zone), nil
}

// date finds year, month and day among the parts of a date.
func (c calendar) date(a, sign, b, last string) (year, month, day int, _ error) {
	year = number(last)
	if len(last) == 2 {
		year += 2000
	}
	order := c.order
	if sign[0] == '.' {
		order = cmp.Or(order, dayFirst) // no country writes the month first with dots
	}
	switch {
	case len(a) == 4 && isDigits(a) && len(last) <= 2:
		return number(a), cmp.Or(number(b), monthOf(b)), number(last), nil
	case len(last) != 2 && len(last) != 4:
		return 0, 0, 0, errNoDate
	case !isDigits(a) || !isDigits(b):
		month = cmp.Or(monthOf(a), monthOf(b))
		if month == 0 {
			return 0, 0, 0, errNoDate
		}
		return year, month, number(a) + number(b), nil
	case len(last) == 2 && sign == "-":
		return 0, 0, 0, errors.New("its year may be the first number or the last: write the year with four digits")
	case order == monthFirst:
		return year, number(a), number(b), nil
	case order == dayFirst || number(a) == number(b) || number(a) > 12:
		return year, number(b), number(a), nil
	}
	return 0, 0, 0, fmt.Errorf("%s%s%s%[2]s%[4]s is ambiguous, since its day or its month may come first: "+
		"give the order of dates (--date-order dmy or mdy), or write dates as 2027-01-31", a, sign, b, last)
}

// monthOf returns the number of a month that is named in English, or 0.
func monthOf(name string) int {
	for m := time.January; m <= time.December && !isDigits(name); m++ {
		if strings.HasPrefix(strings.ToLower(m.String()), name) {
			return int(m)
		}
	}
	return 0
}

// fromNumber reads a date that is one number. Its length says which kind it is.
func (c calendar) fromNumber(digits, fraction string) (time.Time, error) {
	switch n := number(digits); {
	case len(digits) == 5 && n > 36526 && n < 73051: // the days of spreadsheets, from 2000 to 2099
		part, _ := strconv.ParseFloat("0"+fraction, 64) // it has only digits
		if t := time.Date(1899, 12, 30+n, 0, 0, int(part*86400+0.5), 0, c.zone); part > 0 {
			return t, nil
		}
		return endOfDay(time.Date(1899, 12, 30+n, 12, 0, 0, 0, c.zone)), nil
	case len(digits) == 8 && fraction == "" && strings.HasPrefix(digits, "20"):
		return checkedTime(n/10000, n/100%100, n%100, []int{23, 59, 59}, c.zone)
	case len(digits) == 10:
		return time.Unix(int64(n), 0), nil
	case len(digits) == 13:
		return time.UnixMilli(int64(n)), nil
	}
	return time.Time{}, errNoDate
}
