package syntax

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
)

// Attributes is a parsed attribute list (HLSbis 4.2), short enough to be searched.
type Attributes []Attribute

type Attribute struct {
	Name, Value string
	Quoted      bool
}

// maxAttributes is the largest number of attributes that one tag may have.
const maxAttributes = 64

// ParseAttributes reads an attribute list. White space after a comma is accepted, since some
// packagers write it; a repeated name is not: "a given AttributeName MUST NOT appear more than
// once".
func ParseAttributes(s string) (Attributes, error) {
	var list Attributes
	for s = strings.TrimSpace(s); s != ""; {
		name, rest, ok := strings.Cut(s, "=")
		if !ok || !IsAttributeName(name) {
			return nil, fmt.Errorf("has no attribute name at %.40q", s)
		}
		if list.Has(name) {
			return nil, fmt.Errorf("has %s twice", name)
		}
		if len(list) == maxAttributes {
			return nil, fmt.Errorf("has more than %d attributes", maxAttributes)
		}
		a := Attribute{Name: name}
		a.Quoted = strings.HasPrefix(rest, `"`)
		if a.Quoted {
			if a.Value, rest, ok = strings.Cut(rest[1:], `"`); !ok {
				return nil, fmt.Errorf("has no closing quote after %s", name)
			}
			rest = strings.TrimSpace(rest)
			if rest != "" && rest[0] != ',' {
				return nil, fmt.Errorf("has no comma after %s", name)
			}
			s = strings.TrimPrefix(rest, ",")
		} else {
			a.Value, s, _ = strings.Cut(rest, ",")
			a.Value = strings.TrimSpace(a.Value)
			if a.Value == "" || strings.ContainsAny(a.Value, "\" \t") {
				return nil, fmt.Errorf("has no usable value for %s", name)
			}
		}
		s = strings.TrimSpace(s)
		list = append(list, a)
	}
	return list, nil
}

func IsAttributeName(s string) bool {
	for i := 0; i < len(s); i++ {
		if c := s[i]; !(c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || c == '-') {
			return false
		}
	}
	return s != ""
}

func (l Attributes) Find(name string) (Attribute, bool) {
	for _, a := range l {
		if a.Name == name {
			return a, true
		}
	}
	return Attribute{}, false
}

func (l Attributes) Has(name string) bool { _, ok := l.Find(name); return ok }

// Text returns the value of name, quoted or not, or "".
func (l Attributes) Text(name string) string { a, _ := l.Find(name); return a.Value }

// Quoted returns the value of name, which must be a quoted string.
func (l Attributes) Quoted(name string) (string, error) {
	a, ok := l.Find(name)
	if !ok || !a.Quoted || a.Value == "" {
		return "", fmt.Errorf("has no %s", name)
	}
	return a.Value, nil
}

// Bool reads YES or NO, which is the default.
func (l Attributes) Bool(name string) (bool, error) {
	switch a, ok := l.Find(name); {
	case !ok || a.Value == "NO":
		return false, nil
	case a.Value == "YES":
		return true, nil
	default:
		return false, fmt.Errorf("has %s=%.40q, which is neither YES nor NO", name, a.Value)
	}
}

// Integer reads a decimal integer; 0 if there is none.
func (l Attributes) Integer(name string) (int64, error) {
	a, ok := l.Find(name)
	if !ok {
		return 0, nil
	}
	n, err := ParseInteger(a.Value)
	if err != nil || a.Quoted {
		return 0, fmt.Errorf("has %s=%.40q, which is not an integer", name, a.Value)
	}
	return n, nil
}

// MaxSeconds is the longest duration of a segment that is read: a day.
const MaxSeconds = 86400

// Seconds reads a decimal number of seconds, at most [MaxSeconds]; 0 if there is none.
func (l Attributes) Seconds(name string) (time.Duration, error) {
	a, ok := l.Find(name)
	if !ok {
		return 0, nil
	}
	f, err := strconv.ParseFloat(a.Value, 64)
	if err != nil || a.Quoted || !IsDecimal(a.Value) || f > MaxSeconds {
		return 0, ErrValue(name, a.Value)
	}
	return time.Duration(math.Round(f*1e6)) * time.Microsecond, nil
}

func ErrValue(name, value string) error {
	return fmt.Errorf("has %s=%.40q, which is not a value for it", name, value)
}
