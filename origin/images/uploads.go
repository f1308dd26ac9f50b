package images

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"path"
	"strings"

	"weir/internal/protocol/lineup"
	"weir/internal/storage/records"
	"weir/origin/internal/response"
)

// recordKind is that of uploads. A key is a hash of the image, so a record never gets another value.
const recordKind = "image"

type upload struct {
	File []byte `json:"file"`
}

// Add keeps an image until it is removed, and returns its path.
func (s *Store) Add(ctx context.Context, file []byte) (string, error) {
	file, err := s.check(file)
	if err != nil {
		return "", response.Errorf(http.StatusUnprocessableEntity, "bad_file", "the image is refused: %w", err)
	}
	return s.keep(ctx, file)
}

// AddFrom is [Store.Add] for the image at a URL that the operator names.
func (s *Store) AddFrom(ctx context.Context, url string) (string, error) {
	file, err := s.fetch(ctx, Source{URL: strings.TrimSpace(url)})
	if err != nil {
		return "", response.Errorf(http.StatusUnprocessableEntity, "bad_file", "the image cannot be fetched: %w", err)
	}
	return s.keep(ctx, file)
}

func (s *Store) keep(ctx context.Context, file []byte) (string, error) {
	at := lineup.ImagePath(string(file))
	was, err := s.opts.Records.Get(ctx, recordKind, path.Base(at))
	if err != nil || was.Value != nil {
		return at, err
	}
	value, err := json.Marshal(upload{file})
	if err != nil {
		return "", err
	}
	err = s.opts.Records.Write(ctx, records.Change{Kind: recordKind, Key: path.Base(at), Value: value, Replaces: was.Version})
	if errors.Is(err, records.ErrChanged) { // another request has brought the same image
		return at, nil
	}
	return at, err
}

// Remove deletes an upload. id is the last part of its path.
func (s *Store) Remove(ctx context.Context, id string) error {
	was, err := s.opts.Records.Get(ctx, recordKind, id)
	if err != nil {
		return err
	}
	if was.Value == nil {
		return absent("no image %s was uploaded", response.Quote(id))
	}
	return s.opts.Records.Write(ctx, records.Change{Kind: recordKind, Key: id, Replaces: was.Version})
}

// uploaded returns an upload, or nil.
func (s *Store) uploaded(ctx context.Context, id string) ([]byte, error) {
	r, err := s.opts.Records.Get(ctx, recordKind, id)
	if err != nil || r.Value == nil {
		return nil, err
	}
	var u upload
	if err := json.Unmarshal(r.Value, &u); err != nil {
		return nil, fmt.Errorf("read the record of image %s: %w", id, err)
	}
	return u.File, nil
}
