package varint

import (
	"bytes"
	"encoding/binary"
	"math"
	"reflect"
	"testing"
)

func TestAReaderReadsWhatWasWrittenAndFailsWhereThatIsCut(t *testing.T) {
	whole := AppendString(AppendString([]byte{7, 0xac, 0x02, 0x05, 2, 'a', 'b'}, "text"), []byte{1})
	if want := "\x04text\x01\x01"; string(whole[7:]) != want {
		t.Fatalf("the strings are %q, want %q", whole[7:], want)
	}
	for size := range len(whole) + 1 {
		r := NewReader(whole[:size])
		got := []any{r.Byte(), r.Uint(300), r.Int(), r.Take(r.Count(2, 1)), r.Text(4), r.Bytes(1)}
		if r.Done() != (size == len(whole)) || r.Failed() == r.Done() {
			t.Errorf("with %d bytes: done %v, failed %v", size, r.Done(), r.Failed())
		}
		if want := []any{byte(7), uint64(300), int64(-3), []byte("ab"), "text", []byte{1}}; r.Done() && !reflect.DeepEqual(got, want) {
			t.Errorf("read %v, want %v", got, want)
		}
	}
}

// Whatever a peer sends or a disk returns, each read agrees with package binary, or fails for good and returns nothing.
// Each byte of calls chooses a method and its limit.
func FuzzReader(f *testing.F) {
	const methods = 7
	for method := range byte(methods) {
		for _, input := range []string{"", "\x02abc", "\x03ab", "\x04abcdefgh", "\x80", "\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01a", "\xff\xff\xff\xff\xff\xff\xff\xff\xff\x02a"} {
			for _, limit := range []byte{0, 3, 35} {
				f.Add([]byte(input), []byte{limit*methods + method, 3 * methods, methods + method})
			}
		}
	}
	f.Fuzz(func(t *testing.T, rest, calls []byte) {
		r, failed := NewReader(rest), false
		for _, call := range calls {
			limit := uint64(call / methods)
			if limit >= 35 {
				limit = math.MaxUint64
			}
			n, size := binary.Uvarint(rest)
			ok, left := size > 0 && n <= limit, uint64(len(rest)-size)
			var got, want any
			switch call % methods {
			case 0:
				got, want = r.Uint(limit), n
			case 1:
				got, ok = r.Int(), size > 0
				want, _ = binary.Varint(rest)
			case 2:
				got, want, ok = r.Count(limit, 2), int(n), ok && n <= left/2
			case 3:
				got, size, ok = r.Byte(), 1, len(rest) > 0
				want = append(bytes.Clone(rest), 0)[0]
			case 4:
				got, size, ok = string(r.Take(int(limit))), int(limit), limit <= uint64(len(rest))
				want = string(rest[:min(limit, uint64(len(rest)))])
			case 5:
				got, ok = r.Text(limit), ok && n <= left
				if ok {
					want, size = string(rest[size:][:n]), size+int(n)
				}
			case 6:
				got, want, size, ok = r.Require(limit > 0), true, 0, limit > 0
			}
			if ok {
				rest = rest[size:]
			} else {
				want, rest, failed = reflect.Zero(reflect.TypeOf(got)).Interface(), nil, true
			}
			if got != want || r.Failed() != failed || r.Len() != len(rest) {
				t.Fatalf("call %d: %v with %d bytes left, failed %v; want %v, %d, %v", call, got, r.Len(), r.Failed(), want, len(rest), failed)
			}
		}
	})
}
