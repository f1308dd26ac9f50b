// Package chromium starts a headless Chromium for tests that judge by real players.
//
// It plays without a click, asks no other host by itself, and ends with the test.
package chromium

import (
	"context"
	"os/exec"
	"sync"
	"testing"

	"github.com/chromedp/chromedp"
)

// Program returns the name that Chromium has on this machine; "chromium" if it has none.
func Program() string {
	for _, name := range []string{"chromium", "chromium-browser", "google-chrome", "google-chrome-stable"} {
		if path, err := exec.LookPath(name); err == nil {
			return path
		}
	}
	return "chromium"
}

// Open starts a Chromium with more flags and opens url in it. It returns the context for chromedp,
// and a function that ends the browser before the test does.
func Open(t testing.TB, url string, more ...chromedp.ExecAllocatorOption) (tab context.Context, end func()) {
	t.Helper()
	options := append(chromedp.DefaultExecAllocatorOptions[:],
		chromedp.ExecPath(Program()), chromedp.NoSandbox, chromedp.DisableGPU, chromedp.UserDataDir(t.TempDir()),
		chromedp.Flag("disable-quic", true), chromedp.Flag("no-first-run", true), chromedp.Flag("disable-background-networking", true),
		chromedp.Flag("disable-component-update", true), chromedp.Flag("disable-sync", true),
		chromedp.Flag("autoplay-policy", "no-user-gesture-required"), chromedp.WindowSize(1280, 760))
	options = append(options, more...)
	ctx, cancelAllocator := chromedp.NewExecAllocator(context.Background(), options...)
	tab, cancel := chromedp.NewContext(ctx)
	end = sync.OnceFunc(func() { cancel(); cancelAllocator() })
	t.Cleanup(end)
	if err := chromedp.Do(tab, chromedp.Navigate(url)); err != nil {
		t.Fatalf("open %s: %v", url, err)
	}
	return tab, end
}
