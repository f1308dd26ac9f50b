// Package chromium starts a headless Chromium for tests that judge by real players.
//
// It plays without a click, asks no other host by itself, leaves no file behind, and ends with the test.
package chromium

import (
	"context"
	"os"
	"os/exec"
	"sync"
	"testing"

	"github.com/chromedp/chromedp"

	"weir/bench/tier"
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
	tier.Need(t, Program())
	// chromedp makes a temporary profile, and removes it once no process of the browser writes there any more.
	// Chromium's sandbox does not start as root or without user namespaces, as in containers.
	options := append(chromedp.DefaultExecAllocatorOptions[:],
		chromedp.ExecPath(Program()), chromedp.NoSandbox, chromedp.DisableGPU, chromedp.Env(home(t)...),
		chromedp.Flag("disable-quic", true), chromedp.Flag("no-first-run", true), chromedp.Flag("disable-background-networking", true),
		chromedp.Flag("disable-component-update", true), chromedp.Flag("disable-sync", true),
		// The last three render parts of the browser's own window, which costs a processor second.
		chromedp.Flag("disable-features", "Translate,BlinkGenPropertyTrees,WebUIOmniboxPopup,WebUIOmniboxAimPopup,InitialWebUI"),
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

// home returns the environment that sends what Chromium writes beside its profile, such as crash
// reports, caches and sockets, to a directory that is removed after the test.
func home(t testing.TB) (env []string) {
	t.Helper()
	dir, err := os.MkdirTemp("", "") // t.TempDir may be too long for the path of a Unix socket
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	for _, name := range []string{"HOME", "TMPDIR", "XDG_CONFIG_HOME", "XDG_CACHE_HOME", "XDG_DATA_HOME", "XDG_STATE_HOME",
		"XDG_RUNTIME_DIR", "CHROME_CONFIG_HOME", "BREAKPAD_DUMP_LOCATION"} {
		env = append(env, name+"="+dir)
	}
	return env
}
