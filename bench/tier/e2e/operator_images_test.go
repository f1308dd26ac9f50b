package e2e

import (
	"bytes"
	"fmt"
	"image"
	"image/png"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/chromedp/chromedp"

	"weir/bench/internal/fixture/chromium"
	"weir/bench/internal/fixture/served"
	"weir/bench/tier"
	"weir/internal/protocol/api"
	"weir/internal/protocol/lineup"
)

// An operator sees an imported logo and uploads another. Viewers get both from weir, without a token.
func TestLogosInChromium(t *testing.T) {
	story(t, tier.Admin)
	logo := func(width int) []byte {
		var b bytes.Buffer
		white := &image.Gray{Pix: bytes.Repeat([]byte{255}, width*20), Stride: width, Rect: image.Rect(0, 0, width, 20)}
		_ = png.Encode(&b, white)
		return b.Bytes()
	}
	var fetches atomic.Int32
	partner := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/news.png" {
			fetches.Add(1)
			_, _ = w.Write(logo(30))
			return
		}
		fmt.Fprintf(w, "#EXTM3U\n#EXTINF:-1 tvg-logo=\"http://%s/news.png\",News\nhttp://%[1]s/1.ts\n", r.Host)
	}))
	defer partner.Close()
	n := served.Start(t, served.Options{Weir: weirBinary})
	if _, err := n.API.Import(t.Context(), api.ImportRequest{URL: partner.URL + "/list.m3u"}); err != nil || fetches.Load() > 0 {
		t.Fatalf("%v after %d fetches", err, fetches.Load())
	}
	p := chromium.Visit(t, n.LoginLink())
	p.Click("Channels")
	p.Holds(`document.querySelector('td .thumbnail canvas')?.getContext('2d').getImageData(160, 90, 1, 1).data[0] > 200`)
	p.Go(n.Admin + "/#/channels/news?tab=settings")
	p.Holds(`document.querySelector('.image-field canvas')?.width === 30`)
	p.Holds(`document.querySelector('.image-field').closest('details').open = true`)
	upload := func(content []byte) {
		file := filepath.Join(t.TempDir(), "logo.png")
		if err := os.WriteFile(file, content, 0o600); err != nil {
			t.Fatal(err)
		}
		p.Do(chromedp.SetUploadFiles(chromedp.CSS(".image-field [type=file]"), []string{file}))
	}
	upload([]byte("<svg/>"))
	p.Shows("it is no JPEG, PNG, WebP or GIF image")
	upload(logo(40))
	p.Holds(`document.querySelector('.image-field canvas')?.width === 40`)
	p.Screenshots("logo")
	p.Accessible()
	for _, path := range []string{lineup.ImagePath(partner.URL + "/news.png"), p.Value("Logo")} {
		resp, err := http.Get(n.Viewers + path)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		if resp.Header.Get("Content-Type") != "image/png" || resp.Header.Get("X-Content-Type-Options") != "nosniff" || fetches.Load() != 1 {
			t.Errorf("%s: %s %v after %d fetches", path, resp.Status, resp.Header, fetches.Load())
		}
	}
	p.Click("Save")
	p.Shows("saved")
	if l, err := n.API.Listing(t.Context(), "channel", "news"); err != nil || *l.Logo != lineup.ImagePath(string(logo(40))) {
		t.Errorf("the listing is %+v, %v", l, err)
	}
}
