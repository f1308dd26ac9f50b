package player

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"image"
	"image/color"
	_ "image/jpeg" // a logo is that or PNG
	"image/png"
	"math"
	"net/http"
	"strconv"
	"strings"
	"time"

	"golang.org/x/image/draw"
	"golang.org/x/image/vector"

	"weir/internal/base/loadcache"
	"weir/internal/protocol/viewerapi"
	"weir/internal/transport/web"
)

// The sizes of the app's icons, in pixels.
const (
	faviconSize  = 48
	appleSize    = 180
	launcherSize = 192
	splashSize   = 512
)

const (
	maxIcons    = 4 << 20 // bytes that are kept
	maxLogo     = 8 << 20 // bytes
	maxLogoSide = 2048    // pixels; origins store smaller ones
	logoTimeout = 5 * time.Second
)

// iconPrefix is followed by the size, and usually by a hash.
const iconPrefix = "/play/icon-"

// iconURL changes with the icon, since phones renew an installed one only then.
func iconURL(size int, brand viewerapi.Identity) string {
	return fmt.Sprintf("%s%d-%.4x.png", iconPrefix, size, sha256.Sum256([]byte(brand.Logo+brand.Colour)))
}

// iconSize returns 0 for a path that has no icon.
func iconSize(path string) int {
	name, isPNG := strings.CutSuffix(strings.TrimPrefix(path, iconPrefix), ".png")
	number, _, _ := strings.Cut(name, "-")
	for _, size := range []int{faviconSize, appleSize, launcherSize, splashSize} {
		if isPNG && number == strconv.Itoa(size) {
			return size
		}
	}
	return 0
}

// icon responds with the operator's logo, or while there is none with a play symbol in their colour.
func (h *Handler) icon(ctx context.Context, req *web.Request, brand viewerapi.Identity, fields ...string) (*web.Response, error) {
	caching := "no-cache"
	if req.Path == iconURL(iconSize(req.Path), brand) {
		caching = "max-age=3600"
	}
	file, err := h.iconFile(ctx, req, brand)
	if err != nil && ctx.Err() == nil { // a phone installs no app without an icon
		h.faults.Any("logo").Warn(h.log, "the app's icon is a play symbol for now", "error", err)
		brand.Logo, caching = "", "no-store"
		file, err = h.iconFile(ctx, req, brand)
	}
	if err != nil {
		return nil, err
	}
	return tagged(file, "image/png", append(fields, "Cache-Control", caching)...), nil
}

func (h *Handler) iconFile(ctx context.Context, req *web.Request, brand viewerapi.Identity) ([]byte, error) {
	size := iconSize(req.Path)
	return loadcache.Compute(ctx, h.icons, iconURL(size, brand), func() ([]byte, int64, error) {
		icon := image.NewRGBA(image.Rect(0, 0, size, size))
		draw.Draw(icon, icon.Rect, Paint(Background), image.Point{}, draw.Src)
		logo, err := h.fetchLogo(ctx, req, brand.Logo)
		if err != nil {
			return nil, 0, fmt.Errorf("read brand.logo: %w", err)
		}
		DrawEmblem(icon, logo, brand.Colour)
		var out bytes.Buffer
		err = png.Encode(&out, icon)
		return out.Bytes(), int64(out.Cap()), err
	})
}

// fetchLogo requests the logo from the edge, as the viewer would. Without a path it returns nil.
func (h *Handler) fetchLogo(ctx context.Context, req *web.Request, path string) (image.Image, error) {
	if path == "" {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, logoTimeout)
	defer cancel()
	resp, err := h.next.Serve(ctx, &web.Request{Method: http.MethodGet, Host: req.Host, Path: path, Remote: req.Remote, Counted: true})
	if err != nil {
		return nil, err
	}
	defer resp.Close()
	if resp.Status != http.StatusOK || resp.Body == nil {
		return nil, fmt.Errorf("%s has the status %d", path, resp.Status)
	}
	file, err := web.ReadAll(ctx, resp.Body, maxLogo)
	if err != nil {
		return nil, err
	}
	return DecodeLogo(file)
}

// DecodeLogo reads a PNG or JPEG file, unless its image is too large.
func DecodeLogo(file []byte) (image.Image, error) {
	size, _, err := image.DecodeConfig(bytes.NewReader(file))
	if err != nil {
		return nil, err
	}
	if max(size.Width, size.Height) > maxLogoSide {
		return nil, fmt.Errorf("it has %dx%d pixels, and a side may have %d", size.Width, size.Height, maxLogoSide)
	}
	logo, _, err := image.Decode(bytes.NewReader(file))
	return logo, err
}

// DrawEmblem draws a logo on a square icon, or for nil a play symbol in the brand's colour.
func DrawEmblem(icon *image.RGBA, logo image.Image, colour string) {
	if logo == nil {
		drawSymbol(icon, cmp.Or(colour, DefaultColour))
	} else {
		drawLogo(icon, logo)
	}
}

// drawLogo fits a logo into the safe zone of a maskable icon, which is a circle of four fifths of its size.
func drawLogo(icon *image.RGBA, logo image.Image) {
	size := float64(icon.Rect.Dx())
	w, h := float64(logo.Bounds().Dx()), float64(logo.Bounds().Dy())
	scale := 0.8 * size / math.Hypot(w, h)
	if size == faviconSize { // no browser masks it
		scale = size / max(w, h)
	}
	margin := image.Pt(int((size-w*scale)/2), int((size-h*scale)/2))
	draw.CatmullRom.Scale(icon, image.Rectangle{Min: margin, Max: icon.Rect.Max.Sub(margin)}, logo, logo.Bounds(), draw.Over, nil)
}

func drawSymbol(icon *image.RGBA, colour string) {
	size := float32(icon.Rect.Dx())
	triangle := vector.NewRasterizer(icon.Rect.Dx(), icon.Rect.Dy())
	triangle.MoveTo(0.35*size, 0.25*size)
	triangle.LineTo(0.78*size, 0.5*size)
	triangle.LineTo(0.35*size, 0.75*size)
	triangle.ClosePath()
	triangle.Draw(icon, icon.Rect, Paint(colour), image.Point{})
}

// Paint takes a colour as #rrggbb.
func Paint(colour string) image.Image {
	c := color.RGBA{A: 0xff}
	_, _ = fmt.Sscanf(colour, "#%02x%02x%02x", &c.R, &c.G, &c.B) // the config has checked it
	return image.NewUniform(c)
}
