package subscribers

import (
	"context"
	"encoding/csv"
	"strconv"
	"strings"
	"time"
	"unique"

	"weir/internal/format/bom"
	"weir/internal/protocol/api"
)

const (
	// The byte order mark makes Excel read a file as UTF-8.
	exportHeader = bom.Mark + "name,external_id,packages,expires,streams,max_height,max_bitrate,suspended,note,passes,last_playback\r\n"
	// exportPart is the size from which a part of an export is complete.
	exportPart = 4 << 20
	usualLine  = 88 // bytes
)

// Export returns the part of a CSV file with all subscribers that follows a name; "": the first.
func (b *Bulk) Export(ctx context.Context, after string) (part api.SubscribersExport, _ error) {
	if err := b.playbacks.ready(ctx); err != nil {
		return part, err
	}
	all := b.replica.all()
	var text strings.Builder
	text.Grow(min(all.size()*usualLine, exportPart+exportPart/64)) // to grow by steps would leave four times as much garbage
	if after == "" {
		text.WriteString(exportHeader)
	}
	w := csv.NewWriter(&text)
	w.UseCRLF = true
	now := time.Now()
	last := ""
	cellsOf := map[unique.Handle[terms]]*termCells{}
	for e := range all.after(after) {
		if text.Len() >= exportPart {
			part.Next = last
			break
		}
		c := cellsOf[e.terms]
		if c == nil {
			c = newTermCells(e, now)
			cellsOf[e.terms] = c
		}
		expires := ""
		if e.expires != 0 {
			expires = time.Unix(e.expires, 0).UTC().Format(time.RFC3339)
		}
		played := ""
		if at := b.playbacks.of(e); !at.IsZero() {
			played = at.Format(time.RFC3339)
		}
		_ = w.Write([]string{escape(e.name), escape(e.externalID), c.packages, expires, c.streams, c.maxHeight, c.maxBitrate, c.suspended,
			escape(e.note), c.passes, played}) // it writes to memory
		last = e.key
	}
	w.Flush()
	part.CSV = text.String()
	return part, nil
}

// termCells are the cells for a subscriber's terms, which many have in common.
type termCells struct{ packages, streams, maxHeight, maxBitrate, suspended, passes string }

func newTermCells(e *entry, now time.Time) *termCells {
	t, h := e.terms.Value(), e.holdings(now)
	c := &termCells{packages: escape(strings.Join(h.packages, ",")), streams: limit(int64(t.streams)), maxHeight: limit(int64(t.maxHeight)),
		maxBitrate: limit(t.maxBitrate), suspended: "no", passes: escape(h.passesCell())}
	if t.suspended {
		c.suspended = "yes"
	}
	return c
}

func limit(n int64) string {
	if n == 0 {
		return ""
	}
	return strconv.FormatInt(n, 10)
}
