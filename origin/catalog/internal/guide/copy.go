package guide

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"os"
	"slices"
	"time"

	"weir/internal/storage/disk"
)

// The copy of a source's last good EPG is JSON, which is written and read one programme at a time:
//
//	{"head": HEAD, "channels": {KEY: {"programmes": [PROGRAMME, ...]}, ...}}
//
// [restore] migrates an older form, which has no head, the title and logo beside the programmes, and no XMLTV.

// A head is what an origin needs of a copy before it has read the programmes.
type head struct {
	Source     string              `json:"source"` // the digest of its file name or URL
	Read       time.Time           `json:"read"`
	Settings   string              `json:"settings"` // with which it was read
	Wanted     map[string]bool     `json:"wanted"`   // then
	Validators validators          `json:"validators,omitzero"`
	Channels   map[string]*Channel `json:"channels"`
	Stations   map[string]*Station `json:"stations"`
}

// A savedProgramme is a programme in a copy.
type savedProgramme struct {
	Start time.Time `json:"start"`
	End   time.Time `json:"end"`
	XMLTV string    `json:"xmltv"`
}

// save replaces a copy.
func save(ctx context.Context, name string, h head, r *reading) error {
	if err := r.spool.Disk.Room(int(r.spool.Len()) * 3 / 2); err != nil {
		return err
	}
	h.Channels, h.Stations = r.Channels, r.stations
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
	for i, key := range slices.Sorted(maps.Keys(h.Channels)) {
		c := h.Channels[key]
		write(comma(i), key)
		_, _ = w.WriteString(`:{"programmes":[`)
		for i, p := range c.programmes(slices.Concat(c.settled, c.others)) {
			if err != nil {
				return err
			}
			text, err = AppendXMLTV(text[:0], &p)
			write(comma(i), savedProgramme{p.Start, p.End, string(text)})
		}
		_, _ = w.WriteString("]}")
	}
	_, _ = w.WriteString("}}\n")
	return errors.Join(err, w.Flush())
}

// restore reads a copy, or only its head.
func restore(ctx context.Context, name string, disk Disk, whole bool) (h head, r *reading, _ error) {
	f, err := os.Open(name)
	if err != nil {
		return h, nil, err
	}
	defer f.Close()
	d, r := json.NewDecoder(f), newReading(disk)
	errEnough := errors.New("the head is read")
	// each calls do for each member of an object, or with "" for each item of an array.
	each := func(do func(key string) error) error {
		open, err := d.Token()
		for err == nil && open != nil && d.More() {
			var key json.Token = ""
			if open == json.Delim('{') {
				key, err = d.Token()
			}
			if key, _ := key.(string); err == nil {
				err = errors.Join(do(key), ctx.Err())
			}
		}
		if err == nil && open != nil {
			_, err = d.Token()
		}
		return err
	}
	channel := func(key string) error {
		c := r.channel(key)
		return each(func(field string) error {
			switch field {
			case "title":
				return d.Decode(&c.Title)
			case "logo":
				return d.Decode(&c.Logo)
			case "programmes":
				return each(func(string) error {
					var p struct {
						Programme        // the older form has all its fields
						XMLTV     string `json:"xmltv"`
					}
					err := d.Decode(&p)
					text := []byte(p.XMLTV)
					if err == nil && len(text) == 0 {
						text, err = AppendXMLTV(nil, &p.Programme)
					}
					return errors.Join(err, c.add(p.Start, p.End, text))
				})
			}
			return d.Decode(new(json.RawMessage))
		})
	}
	err = each(func(field string) error {
		switch {
		case field == "head":
			err := d.Decode(&h)
			for key, c := range h.Channels {
				if c != nil {
					c.spool, r.Channels[key] = r.spool, c
				}
			}
			maps.DeleteFunc(h.Stations, func(_ string, s *Station) bool { return s == nil })
			r.stations = h.Stations
			h.Channels, h.Stations = nil, nil
			return err
		case !whole:
			return errEnough
		case field == "channels":
			return each(channel)
		}
		return d.Decode(new(json.RawMessage))
	})
	if err == nil || errors.Is(err, errEnough) {
		err = r.settle()
	}
	return h, r, err
}
