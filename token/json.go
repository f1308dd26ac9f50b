package token

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"
)

// maxDepth is how deep claims may nest. Known claims do not nest.
const maxDepth = 16

// maxMembers is how many members an object may have: they are compared one by one.
const maxMembers = 64

var errNotJSON = errors.New("not JSON")

// readObject reads p as exactly one JSON object in UTF-8 without duplicate members, of which
// parsers differ about the one that counts (RFC 8259 section 4; RFC 7519 section 4 allows to refuse
// them). Numbers are returned as json.Number.
func readObject(p []byte) (map[string]any, error) {
	if !utf8.Valid(p) {
		return nil, errors.New("not UTF-8")
	}
	d := json.NewDecoder(bytes.NewReader(p))
	d.UseNumber()
	var v any
	if d.Decode(&v) != nil || len(bytes.TrimLeft(p[d.InputOffset():], " \t\r\n")) > 0 {
		return nil, errNotJSON
	}
	if err := membersOnce(p); err != nil {
		return nil, err
	}
	m, isObject := v.(map[string]any)
	if !isObject {
		return nil, errors.New("not a JSON object")
	}
	return m, nil
}

// membersOnce checks valid JSON for duplicate members, too many members and too deep nesting, which
// the library does not.
func membersOnce(p []byte) error {
	names := make([]string, 0, 16) // of all open objects
	var first [maxDepth + 2]int    // of these, by depth
	depth := 0
	for i := 0; i < len(p); i++ {
		switch p[i] {
		case '{', '[':
			depth++
			if depth > maxDepth+1 {
				return fmt.Errorf("nested deeper than %d", maxDepth)
			}
			first[depth] = len(names)
		case '}', ']':
			names = names[:first[depth]]
			depth--
		case '"':
			end := endOfString(p, i)
			text := p[i : end+1]
			i = end
			if rest := bytes.TrimLeft(p[end+1:], " \t\r\n"); len(rest) == 0 || rest[0] != ':' {
				continue // a value
			}
			name := string(text[1 : len(text)-1])
			if strings.IndexByte(name, '\\') >= 0 && json.Unmarshal(text, &name) != nil {
				return errNotJSON
			}
			if own := names[first[depth]:]; slices.Contains(own, name) {
				return fmt.Errorf("member %.32q twice", name)
			} else if len(own) == maxMembers {
				return fmt.Errorf("more than %d members", maxMembers)
			}
			names = append(names, name)
		}
	}
	return nil
}

// endOfString returns where the string that begins at i ends.
func endOfString(p []byte, i int) int {
	for i++; p[i] != '"'; i++ {
		if p[i] == '\\' {
			i++
		}
	}
	return i
}
