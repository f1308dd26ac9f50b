package streams

import (
	"encoding/binary"
	"errors"
	"time"
)

// Reports are sent as one byte of version and 42 bytes each: customer, stream, player, the times in
// milliseconds since 1970, the limit, all big endian. The response has eight bytes for each stream
// that is ended.
const (
	version    = 1
	reportSize = 5*8 + 2

	// MaxReports is the largest number of reports in one message.
	MaxReports = 10_000
	// MaxMessage is the size of the largest message, in bytes.
	MaxMessage = 1 + MaxReports*reportSize
)

var errForm = errors.New("reports of streams that cannot be read")

// AppendReports writes reports, at most MaxReports of them.
func AppendReports(b []byte, reports []Report) []byte {
	b = append(b, version)
	for _, r := range reports {
		b = binary.BigEndian.AppendUint64(b, uint64(r.Customer))
		b = binary.BigEndian.AppendUint64(b, uint64(r.Stream))
		b = binary.BigEndian.AppendUint64(b, uint64(r.Player))
		b = binary.BigEndian.AppendUint64(b, uint64(r.Began.UnixMilli()))
		b = binary.BigEndian.AppendUint64(b, uint64(r.Seen.UnixMilli()))
		b = binary.BigEndian.AppendUint16(b, uint16(r.Limit))
	}
	return b
}

// ParseReports reads what AppendReports wrote, at now. Later start times are corrected.
func ParseReports(b []byte, now time.Time) ([]Report, error) {
	if len(b) == 0 || b[0] != version || len(b) > MaxMessage || (len(b)-1)%reportSize != 0 {
		return nil, errForm
	}
	reports := make([]Report, 0, len(b)/reportSize)
	for b = b[1:]; len(b) > 0; b = b[reportSize:] {
		r := Report{
			Customer: ID(binary.BigEndian.Uint64(b)),
			Stream:   ID(binary.BigEndian.Uint64(b[8:])),
			Player:   ID(binary.BigEndian.Uint64(b[16:])),
			Began:    time.UnixMilli(int64(binary.BigEndian.Uint64(b[24:]))),
			Seen:     time.UnixMilli(int64(binary.BigEndian.Uint64(b[32:]))),
			Limit:    int(binary.BigEndian.Uint16(b[40:])),
		}
		if r.Limit < 1 || r.Limit > maxLimit {
			return nil, errForm
		}
		if r.Began.After(now) { // a clock that is ahead must not change the order
			r.Began = now
		}
		if r.Seen.After(now) || now.Sub(r.Seen) > Idle { // it is reported because it is in use
			r.Seen = now
		}
		reports = append(reports, r)
	}
	return reports, nil
}

// AppendIDs writes streams.
func AppendIDs(b []byte, ids []ID) []byte {
	for _, id := range ids {
		b = binary.BigEndian.AppendUint64(b, uint64(id))
	}
	return b
}

// ParseIDs reads what AppendIDs wrote.
func ParseIDs(b []byte) ([]ID, error) {
	if len(b)%8 != 0 || len(b) > 8*MaxReports {
		return nil, errForm
	}
	ids := make([]ID, 0, len(b)/8)
	for ; len(b) > 0; b = b[8:] {
		ids = append(ids, ID(binary.BigEndian.Uint64(b)))
	}
	return ids, nil
}
