package guide

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"errors"
	"io"
	"maps"
	"os"
	"slices"
	"time"

	"weir/internal/format/textfile"
	"weir/internal/protocol/api"
	"weir/internal/storage/disk"
)

// The copy of a source's last good EPG is JSON, which is written and read one programme at a time:
//
//	{"head": HEAD, "channels": {KEY: {"programmes": [PROGRAMME, ...]}, ...}}
//
// [restore] migrates an older form, which has no head, the title and logo beside the programmes, and no XMLTV.

// A head is what an origin needs of a copy before it has read the programmes.
type head struct {
	Source     string              `json:"source"`           // the digest of its file name or URL
	Owners     []string            `json:"owners,omitempty"` // as [Role.owners]; 1.1 stores none
	Read       time.Time           `json:"read"`
	Settings   string              `json:"settings"` // with which it was read
	Wanted     map[string]bool     `json:"wanted"`   // then
	Guess      api.Guess           `json:"guess,omitzero"`
	Overruled  string              `json:"overruled,omitempty"`
	Validators validators          `json:"validators,omitzero"`
	Channels   map[string]*Channel `json:"channels"`
	Stations   map[string]*Station `json:"stations"`
}

// save replaces a copy.
func save(ctx context.Context, name string, h head, r *reading) error {
	if err := r.spool.Disk.Room(int(r.spool.Len()) * 3 / 2); err != nil {
		return err
	}
	h.Channels, h.Stations, h.Guess, h.Overruled = r.Channels, r.stations, api.Guess(r.guess), r.overruled
	return disk.ReplaceBy(disk.OS(), name, func(to io.Writer) error { return writeCopy(ctx, to, h) })
}

func writeCopy(ctx context.Context, to io.Writer, h head) (err error) {
	w := bufio.NewWriterSize(to, 64<<10) // Flush returns its first error
	e := json.NewEncoder(w)
	e.SetEscapeHTML(false)
	write := func(before string, value any) {
		_, _ = w.WriteString(before)
		if err == nil {
			err = errors.Join(e.Encode(value), ctx.Err())
		}
	}
	comma := func(i int) string { return ","[:min(i, 1)] }
	write(`{"head":`, h)
	_, _ = w.WriteString(`,"channels":{`)
	var text []byte
	var texts Texts
	for i, key := range slices.Sorted(maps.Keys(h.Channels)) {
		c := h.Channels[key]
		write(comma(i), key)
		_, _ = w.WriteString(`:{"programmes":[`)
		all := c.programmes(slices.Concat(c.settled, c.others))
		for i := 0; i < len(all) && err == nil; i++ {
			text, err = texts.Append(text[:0], all[i:])
			_, _ = w.Write(appendSaved(append(w.AvailableBuffer(), comma(i)...), &all[i], text))
		}
		if err != nil {
			return err
		}
		_, _ = w.WriteString("]}")
	}
	_, _ = w.WriteString("}}\n")
	return errors.Join(err, w.Flush())
}

// appendSaved appends a programme as a copy has it. An encoder would take as long as reading the source.
func appendSaved(b []byte, p *Programme, xmltv []byte) []byte {
	b = p.Start.AppendFormat(append(b, `{"start":"`...), time.RFC3339)
	b = p.End.AppendFormat(append(b, `","end":"`...), time.RFC3339)
	b, _ = jsontext.AppendQuote(append(b, `","xmltv":`...), xmltv) // it replaces what is not UTF-8
	return append(b, "}\n"...)
}

// cutSaved reads a valid JSON value. ok is false unless it is as [appendSaved] writes it.
func cutSaved(saved, buffer []byte) (start, end time.Time, xmltv []byte, ok bool) {
	saved, hasStart := bytes.CutPrefix(saved, []byte(`{"start":"`))
	from, saved, _ := bytes.Cut(saved, []byte(`","end":"`))
	to, saved, _ := bytes.Cut(saved, []byte(`","xmltv":`))
	xmltv, err := jsontext.AppendUnquote(buffer[:0], bytes.TrimSuffix(saved, []byte("}")))
	err = cmp.Or(err, start.UnmarshalText(from), end.UnmarshalText(to))
	return start, end, xmltv, hasStart && err == nil && len(xmltv) > 0
}

// readSaved returns the times and the XMLTV of a programme in a copy. It overwrites buffer.
func readSaved(saved, buffer []byte) (start, end time.Time, xmltv []byte, _ error) {
	if start, end, xmltv, ok := cutSaved(saved, buffer); ok {
		return start, end, xmltv, nil
	}
	var p struct {
		Programme        // the older form has all its fields
		XMLTV     string `json:"xmltv"`
	}
	err := json.Unmarshal(saved, &p)
	xmltv = append(buffer[:0], p.XMLTV...)
	if err == nil && len(xmltv) == 0 {
		xmltv, err = AppendXMLTV(xmltv, &p.Programme)
	}
	return p.Start, p.End, xmltv, err
}

// restore reads a copy, or only its head.
func restore(ctx context.Context, name string, disk Disk, whole bool) (h head, r *reading, _ error) {
	f, err := os.Open(name)
	if err != nil {
		return h, nil, err
	}
	defer f.Close()
	d, r := jsontext.NewDecoder(bufio.NewReaderSize(f, 64<<10), json.DefaultOptionsV1()), newReading(disk)
	decode := func(into any) error { return jsonv2.UnmarshalDecode(d, into) }
	errEnough := errors.New("the head is read")
	// each calls do for each member of an object, or with "" for each item of an array.
	each := func(do func(key string) error) error {
		open, err := d.ReadToken()
		isObject, isArray := open.Kind() == '{', open.Kind() == '['
		if err != nil || open.Kind() == 'n' {
			return err
		}
		if !isObject && !isArray {
			return errors.New("an object or an array is missing")
		}
		for d.PeekKind() != '}' && d.PeekKind() != ']' {
			key := ""
			if isObject {
				name, err := d.ReadToken()
				if err != nil {
					return err
				}
				key = name.String()
			}
			if err := cmp.Or(do(key), ctx.Err()); err != nil {
				return err
			}
		}
		_, err = d.ReadToken()
		return err
	}
	var buffer []byte
	programme := func(c *Channel) error {
		saved, err := d.ReadValue()
		if err != nil {
			return err
		}
		start, end, text, err := readSaved(saved, buffer)
		if err != nil {
			return err
		}
		buffer = text
		return c.add(start, end, text)
	}
	channel := func(key string) error {
		c := r.channel(key)
		return each(func(field string) error {
			switch field {
			case "title":
				return decode(&c.Title)
			case "logo":
				return decode(&c.Logo)
			case "programmes":
				return each(func(string) error { return programme(c) })
			}
			return d.SkipValue()
		})
	}
	err = each(func(field string) error {
		switch {
		case field == "head":
			err := decode(&h)
			for key, c := range h.Channels {
				if c != nil {
					c.spool, r.Channels[key] = r.spool, c
				}
			}
			maps.DeleteFunc(h.Stations, func(_ string, s *Station) bool { return s == nil })
			r.stations, r.guess, r.overruled = h.Stations, textfile.Guess(h.Guess), h.Overruled
			h.Channels, h.Stations = nil, nil
			return err
		case !whole:
			return errEnough
		case field == "channels":
			return each(channel)
		}
		return d.SkipValue()
	})
	if err == nil || errors.Is(err, errEnough) {
		err = r.settle()
	}
	return h, r, err
}
