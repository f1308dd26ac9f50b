// Package contentkey is what origins and edges share about the delivery of weir's own content keys: the names under which
// players request them, what a key ID says, and the responses.
//
// It promises that no response with a key may be stored by a cache.
package contentkey

import (
	"context"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"

	"weir/internal/transport/web"
)

// An ID names a key. Its first byte has the key's [Tracks] in the low four bits, so that an edge can apply a token's
// limits without the origin's secret. The next five have the start of its period.
type ID = [16]byte

// A Key is the 16 bytes of AES-128.
type Key = [16]byte

// Tracks says which tracks of a title a key encrypts.
type Tracks byte

// The sets of tracks. Their numbers are in key IDs.
const (
	All Tracks = iota
	Audio
	Video
	SD
	HD
	UHD
)

// TracksOf returns which tracks a key encrypts.
func TracksOf(id ID) Tracks { return Tracks(id[0] & 15) }

// StartOf returns when the period of a key starts, in Unix seconds.
func StartOf(id ID) int64 { return int64(binary.BigEndian.Uint64(id[:]) >> 16 & (1<<40 - 1)) }

// Within reports whether a viewer who is limited to video of that height may have the key of every title. 0 is no limit.
func (t Tracks) Within(maxHeight int) bool {
	return maxHeight <= 0 || t < HD || t == HD && maxHeight > 576 || maxHeight > 1088
}

// Every directory of a title has these files.
const (
	LicenseName = "weir.clearkey" // responds to the POST of a ClearKey session

	namePrefix, nameSuffix = "weir-", ".key"
)

// RequestField marks the request that an edge makes for a key. No release of the edge forwards a viewer's field whose
// name starts with Weir-, so an edge that does not know about keys never receives one.
const RequestField = "Weir-Key-Request"

// IsDirect reports whether a request has [RequestField], and no trace of a proxy. The recipes for caches remove that field.
func IsDirect(h *web.Header) bool {
	return h.Has(RequestField) && !h.Has("Via") && !h.Has("Forwarded") && !h.Has("X-Forwarded-For")
}

// Name returns the name of the file that has the bytes of a key.
func Name(id ID) string { return namePrefix + hex.EncodeToString(id[:]) + nameSuffix }

func parseName(path string) (id ID, ok bool) {
	rest, ok := strings.CutSuffix(path, nameSuffix)
	at := len(rest) - 2*len(id)
	if !ok || at < 0 || !strings.HasSuffix(rest[:at], "/"+namePrefix) {
		return id, false
	}
	_, err := hex.Decode(id[:], []byte(rest[at:]))
	return id, err == nil
}

// IsLicense reports whether a path is that of the ClearKey licence.
func IsLicense(path string) bool { return strings.HasSuffix(path, "/"+LicenseName) }

// Is reports whether a path is that of a key or of the licence.
func Is(path string) bool {
	_, ok := parseName(path)
	return ok || IsLicense(path)
}

// The bounds of a request for a licence. A player requests one key for each type of track.
const (
	maxRequest = 4 << 10
	maxIDs     = 16
)

// Reason is the reason code of a request that receives no key.
const Reason = "content_key"

// Refusal returns an error with [Reason].
func Refusal(status int, format string, args ...any) *web.Error {
	return &web.Error{Status: status, Reason: Reason, Err: fmt.Errorf(format, args...)}
}

// A Finder returns a key if the viewer may have it.
type Finder func(context.Context, ID) (Found, error)

// Respond responds to a request for which [Is] holds. A licence leaves out the keys that find refuses with 403 or 404,
// unless that is all of them. Around a rotation it has the next keys too.
func Respond(ctx context.Context, req *web.Request, find Finder) (*web.Response, error) {
	id, isKey := parseName(req.Path)
	switch {
	case isKey && (req.Method == http.MethodGet || req.Method == http.MethodHead):
		found, err := find(ctx, id)
		if err != nil {
			return nil, err
		}
		return private(found.Key[:], "application/octet-stream"), nil
	case isKey || req.Method != http.MethodPost:
		e := Refusal(http.StatusMethodNotAllowed, "players request a key with GET, and a ClearKey licence with POST")
		e.Header = web.NewHeader("Allow", "POST, OPTIONS")
		if isKey {
			e.Header.Set("Allow", web.ReadMethods)
		}
		return nil, e
	}
	ids, err := readRequest(req.Body)
	if err != nil {
		return nil, Refusal(http.StatusBadRequest, "this is no request for a ClearKey licence: %w", err)
	}
	return license(ctx, ids, find)
}

// license returns the "License Format" of Encrypted Media Extensions, section 9.1.4.
func license(ctx context.Context, ids []ID, find Finder) (*web.Response, error) {
	var keys []string
	var coming []ID
	var refusal error
	for _, id := range ids {
		switch found, err := find(ctx, id); {
		case err == nil:
			keys = append(keys, webKey(id, found.Key))
			if found.nextIsNear() && !slices.Contains(ids, found.Next) {
				coming = append(coming, found.Next)
			}
		case web.StatusOf(err) == http.StatusForbidden, web.StatusOf(err) == http.StatusNotFound:
			refusal = err
		default:
			return nil, err
		}
	}
	if keys == nil {
		return nil, refusal
	}
	ctx, cancel := context.WithTimeout(ctx, nextWait)
	defer cancel()
	for _, id := range coming {
		if found, err := find(ctx, id); err == nil { // else the player's own request for that key reports why
			keys = append(keys, webKey(id, found.Key))
		}
	}
	return private([]byte(`{"keys":[`+strings.Join(keys, ",")+`],"type":"temporary"}`), "application/json"), nil
}

func webKey(id ID, key Key) string {
	return fmt.Sprintf(`{"kty":"oct","kid":%q,"k":%q}`, base64.RawURLEncoding.EncodeToString(id[:]), base64.RawURLEncoding.EncodeToString(key[:]))
}

func private(body []byte, kind string) *web.Response {
	return web.NewResponse(http.StatusOK, web.Bytes(body), "Content-Type", kind, "Cache-Control", "private, no-store")
}

// readRequest reads the "License Request Format" of Encrypted Media Extensions, section 9.1.3.
func readRequest(body io.Reader) (ids []ID, _ error) {
	var request struct{ Kids []string }
	if body == nil || json.NewDecoder(io.LimitReader(body, maxRequest)).Decode(&request) != nil || len(request.Kids) == 0 || len(request.Kids) > maxIDs {
		return nil, fmt.Errorf(`the body must be {"kids": [...]} with 1 to %d key IDs`, maxIDs)
	}
	for _, text := range request.Kids {
		id, err := base64.RawURLEncoding.DecodeString(strings.TrimRight(text, "="))
		if err != nil || len(id) != len(ID{}) {
			return nil, errors.New("a key ID is 16 bytes in base64url")
		}
		ids = append(ids, ID(id))
	}
	return ids, nil
}
