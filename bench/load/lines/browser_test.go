package lines

import (
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
	"os/exec"
	"testing"
	"time"

	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"

	"weir/bench/internal/fixture/chromium"
	"weir/bench/tier"
)

//go:embed observer.js
var observer string

// settle is how long a new browser is busy with itself.
const settle = 3 * time.Second

// seen is what the viewer of a page has seen. Times are in seconds, and count from the opening of the page.
type seen struct {
	Now          float64
	First        float64 // the first frame; 0: there was none
	Stalls       int
	Stalled      float64
	Skipped      float64
	Played       float64
	Kbit         float64   // of the video that was played
	Behind       float64   // the distance from the playlist's end, summed over the seconds that were played
	Seek         float64   // from a seek to the next frame; 0: there was none
	SeekRequests int       // that began and ended in that time
	SeekBytes    int       // of their responses
	OffAir       bool      // the page has said that the channel is not on air
	ScriptBytes  int       // that came over the line
	Start        []request // that began before the first frame
	Samples      []sample
}

// A request has the times at which it was sent, and at which the first and the last byte of its response came.
type request struct {
	Path              string
	Sent, First, Last float64
	Bytes             int // of the body
}

// A sample is one look at the video.
type sample struct {
	At                            float64
	Playing                       bool
	Rate, Behind, Buffer, Stalled float64
}

// A browser is a Chromium behind a line of its own.
type browser struct {
	t       testing.TB
	line    *line
	tab     context.Context
	process *exec.Cmd
	end     func()
}

// newBrowser starts a Chromium that trusts a certificate. Its cache is empty, unless more flags name a used profile.
func newBrowser(t testing.TB, tr *trace, c certificate, more ...chromedp.ExecAllocatorOption) *browser {
	t.Helper()
	b := &browser{t: t, line: newLine(t, tr)}
	more = append(more, chromedp.ModifyCmdFunc(b.enterLine), chromedp.Flag("no-proxy-server", true),
		chromedp.Flag("ignore-certificate-errors-spki-list", c.pin()))
	b.tab, b.end = chromium.Open(t, "about:blank", more...)
	must(t, chromedp.Do(b.tab, chromedp.EmulateViewport(400, 226)))
	rateByHeight := map[int]int{}
	for _, v := range paddedVariants {
		rateByHeight[v.height] = v.rate
	}
	rates, err := json.Marshal(rateByHeight)
	must(t, err)
	b.addScript(fmt.Sprintf("%s(%s)", observer, rates))
	time.Sleep(settle)
	return b
}

// enterLine has Chromium's command run in the line's namespace.
func (b *browser) enterLine(cmd *exec.Cmd) {
	cmd.Args = append([]string{"nsenter", "--net=/run/netns/" + b.line.name, "--"}, cmd.Args...)
	cmd.Path, cmd.Err = exec.LookPath("nsenter")
	cmd.SysProcAttr = tier.Leash()
	b.process = cmd
}

// addScript has each page run a script before its own.
func (b *browser) addScript(source string) {
	b.t.Helper()
	_, err := chromedp.Call(b.tab, page.AddScriptToEvaluateOnNewDocument, page.AddScriptToEvaluateOnNewDocumentParams{Source: source})
	must(b.t, err)
}

// open goes to a page, and returns when it begins to arrive.
func (b *browser) open(url string) {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.tab, 2*time.Minute)
	defer cancel()
	result, err := chromedp.Call(ctx, page.Navigate, page.NavigateParams{URL: url})
	must(b.t, err)
	if result.ErrorText != "" {
		b.t.Fatalf("open %s: %s", url, result.ErrorText)
	}
}

// await reports whether a JavaScript expression comes true in time.
func (b *browser) await(condition string, within time.Duration) bool {
	ctx, cancel := context.WithTimeout(b.tab, within)
	defer cancel()
	for ctx.Err() == nil {
		// Between two pages there is none to evaluate it.
		if holds, err := chromedp.Run(ctx, chromedp.Evaluate[bool](condition)); err == nil && holds {
			return true
		}
		time.Sleep(250 * time.Millisecond)
	}
	return false
}

func (b *browser) awaitFirstFrame(within time.Duration) bool {
	return b.await("observer.seen.first > 0", within)
}

// seek has the viewer go to a time before the end of a video.
func (b *browser) seek(beforeEnd time.Duration) {
	b.t.Helper()
	evaluate[bool](b, fmt.Sprintf("observer.seek(%f), true", beforeEnd.Seconds()))
}

func (b *browser) seen() (s seen) {
	b.t.Helper()
	must(b.t, json.Unmarshal([]byte(evaluate[string](b, "JSON.stringify(observer.report())")), &s))
	return s
}

func evaluate[T any](b *browser, expression string) T {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.tab, time.Minute)
	defer cancel()
	value, err := chromedp.Run(ctx, chromedp.Evaluate[T](expression))
	must(b.t, err)
	return value
}

// quit ends the browser as its user does, so that it saves its profile.
func (b *browser) quit() {
	b.t.Helper()
	must(b.t, chromedp.Cancel(b.tab))
	b.end()
	b.line.close()
}
