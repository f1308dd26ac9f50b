package history

import (
	"encoding/base64"
	"fmt"
	"strconv"
	"strings"

	"weir/internal/format/varint"
)

// These let a [Result] travel between edges as JSON, with all its detail.

// MarshalText implements [encoding.TextMarshaler].
func (p Part) MarshalText() ([]byte, error) { return fmt.Appendf(nil, "%d %s", p.By, p.Value), nil }

// UnmarshalText implements [encoding.TextUnmarshaler].
func (p *Part) UnmarshalText(text []byte) error {
	number, value, _ := strings.Cut(string(text), " ")
	by, err := strconv.ParseUint(number, 10, 8)
	*p = Part{Split(by), value}
	return err
}

// MarshalText implements [encoding.TextMarshaler].
func (v *Viewers) MarshalText() ([]byte, error) {
	var w encoder
	w.viewers(v, maxSample)
	return base64.StdEncoding.AppendEncode(nil, w), nil
}

// UnmarshalText implements [encoding.TextUnmarshaler].
func (v *Viewers) UnmarshalText(text []byte) error {
	form, err := base64.StdEncoding.AppendDecode(nil, text)
	if err != nil {
		return err
	}
	r := decoder{Reader: varint.NewReader(form)}
	r.viewers(v, maxSample)
	return r.err()
}
