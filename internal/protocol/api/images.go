package api

import (
	"context"
	"net/http"
)

// ImagesPath takes uploads of logos and posters.
const ImagesPath = "/api/v1/images"

// An Image is a logo or poster that the origins keep.
type Image struct {
	Path string `json:"path"` // Where origins and edges serve it, without a token. Use it as a logo or poster.
}

// An ImageFile is a logo or poster as viewers receive it.
type ImageFile struct {
	Type string `json:"type"` // It is image/png or image/jpeg.
	Data string `json:"data"` // Its bytes in base64.
}

// An ImageRequest names an image on another host.
type ImageRequest struct {
	URL string `json:"url"` // Its http or https URL.
}

// AddImage uploads a logo or a poster.
func (c *Client) AddImage(ctx context.Context, file []byte) (a Image, err error) {
	err = c.sendFile(ctx, http.MethodPost, ImagesPath, file, &a)
	return a, err
}
