package subscribers

import (
	"context"
	"encoding/csv"
	"strconv"
	"strings"
	"time"

	"weir/internal/format/bom"
	"weir/internal/protocol/api"
)

const (
	// The byte order mark makes Excel read a file as UTF-8.
	exportHeader = bom.Mark + "name,external_id,packages,expires,streams,max_height,max_bitrate,suspended,note,passes\r\n"
	// exportPart is the size from which a part of an export is complete.
	exportPart = 4 << 20
)

// Export returns the part of a CSV file with all subscribers that follows a name; "": the first.
func (b *Bulk) Export(ctx context.Context, after string) (part api.SubscribersExport, _ error) {
	if err := b.replica.ready(ctx); err != nil {
		return part, err
	}
	var text strings.Builder
	if after == "" {
		text.WriteString(exportHeader)
	}
	w := csv.NewWriter(&text)
	w.UseCRLF = true
	now := time.Now()
	last := ""
	for e := range b.replica.all().after(after) {
		if text.Len() >= exportPart {
			part.Next = last
			break
		}
		t, h := e.terms.Value(), e.holdings(now)
		expires, suspended := "", "no"
		if e.expires != 0 {
			expires = time.Unix(e.expires, 0).UTC().Format(time.RFC3339)
		}
		if t.suspended {
			suspended = "yes"
		}
		_ = w.Write([]string{escape(e.name), escape(e.externalID), escape(strings.Join(h.packages, ",")), expires, limit(int64(t.streams)), limit(int64(t.maxHeight)),
			limit(t.maxBitrate), suspended, escape(e.note), escape(h.passesCell())}) // it writes to memory
		last = e.key
	}
	w.Flush()
	part.CSV = text.String()
	return part, nil
}

func limit(n int64) string {
	if n == 0 {
		return ""
	}
	return strconv.FormatInt(n, 10)
}
