package seglog

// # The format
//
// File names are growing ids, as in 000000000000002a.weirlog. Only the newest file is written; sealed files
// never change.
//
// Numbers are little-endian and sums are CRC-32C. uvarint and varint are those of Go's encoding/binary. A
// string is a uvarint length and that many bytes.
//
// # A file
//
// A file is a preamble followed by records. The preamble has this layout in every version, so weir
// recognises an unknown version and stops without changing anything.
//
//	| offset | bytes | preamble |
//	| 0 | 7 | weirlog |
//	| 7 | 1 | version: 1 |
//	| 8 | 8 | the file's random nonce |
//	| 16 | 4 | 0 |
//	| 20 | 4 | sum of bytes 0-19 |
//
//	| offset | bytes | record |
//	| 0 | 4 | wLr, 0xA7 |
//	| 4 | 1 | kind |
//	| 5 | 1 | flags |
//	| 6 | 2 | 0 |
//	| 8 | 8 | the file's nonce |
//	| 16 | 8 | this record's offset |
//	| 24 | 8 | synced: the file's durable bytes at that time |
//	| 32 | 4 | payload length, at most 8 MiB |
//	| 36 | 4 | sum of the payload |
//	| 40 | 4 | 0 |
//	| 44 | 4 | sum of bytes 0-43 |
//	| 48 | | payload |
//
// A header counts only if its sum, offset and nonce are right. Leftovers of other files, and bytes that a
// publisher hides in a segment, thus never pass for records.
//
// # Payloads
//
//   - Kind 1, publish: a uvarint count of state pairs, each a name and a value (strings; an empty value
//     deletes the name). Then a uvarint count of entries. Each has its position in the order of
//     announcement (uvarint), stream (string), number (uvarint), date (Unix seconds as varint, nanoseconds
//     as uvarint), duration in nanoseconds (varint), blob and meta (strings), and a byte that is 1 if a
//     body was promised. Flag 1 marks the whole state, with which each file begins. Flag 2 marks entries
//     repeated from an older file.
//   - Kind 2, blob: a name (string), then its bytes. A file has every blob that its entries name.
//   - Kind 3, body: stream (string), number and size (uvarints). The bytes follow the record, then a whole
//     record.
//   - Kind 4, whole: the body record's offset (8 bytes) and the sum of its bytes (4). Without it the body
//     does not count.
//   - Kind 5, seal: the last record, which repeats all others except whole: kind (1), flags (1), offset
//     (uvarint) and payload (string). A blob's payload is replaced by its name (string), length (uvarint)
//     and sum (4). A body is followed by the sum of its bytes (4). The file's last 8 bytes are the seal's
//     offset. Flag 4 marks a clean close. Flag 8 means that there were too many records to repeat.
//
// A stream is a rendition. A number recorded again goes to the stream {rendition}/{pass}, and the highest
// pass counts.
