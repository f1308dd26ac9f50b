package ledger

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"io"
	"net/http"
	"strconv"

	"weir/internal/transport/web"
)

// Letter returns a POST request to a peer. Signatures cover the query, and the query has the
// checksum of the body.
func Letter(path string, body []byte) *web.Request {
	return &web.Request{Method: http.MethodPost, Path: path, Query: bodySum(body), Body: bytes.NewReader(body),
		Header: web.NewHeader("Content-Type", "application/octet-stream", "Content-Length", strconv.Itoa(len(body)))}
}

// ReadLetter returns the body of a [Letter] whose signature was verified, at most most bytes.
// Errors have their HTTP status.
func ReadLetter(req *web.Request, most int64) ([]byte, error) {
	if req.Body == nil {
		return nil, web.Errorf(http.StatusBadRequest, "empty request")
	}
	body, err := io.ReadAll(io.LimitReader(req.Body, most+1))
	if err != nil {
		return nil, &web.Error{Status: http.StatusBadRequest, Reason: "body", Err: err}
	}
	if int64(len(body)) > most {
		return nil, web.Errorf(http.StatusRequestEntityTooLarge, "request larger than %d bytes", most)
	}
	if req.Query != bodySum(body) {
		return nil, web.Errorf(http.StatusForbidden, "checksum of the body does not match the signed one")
	}
	return body, nil
}

func bodySum(body []byte) string {
	sum := sha256.Sum256(body)
	return "sha256=" + hex.EncodeToString(sum[:])
}
