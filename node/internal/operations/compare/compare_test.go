package compare

import (
	"fmt"
	"testing"
)

// An operator sees both expiries of a conflict, and no secret.
func TestBothValuesAreShownWithoutSecrets(t *testing.T) {
	for _, c := range [][4]string{
		{"subscriber", `{"name":"a","expires":2000000000,"hash":"AA==","secret":"1"}`, `{"name":"a","streams":3,"hash":"BB==","secret":"2"}`,
			"[{expires 2033-05-18T03:33:20Z } {password and link (hidden) (hidden)} {streams  3}]"},
		{"channel", `{"input":["rtsp://ann:s3cret@cam.example/live"]}`, ``, "[{input rtsp://***:***@cam.example/live }]"},
		{"setting", `[{"name":"cdn","keys":["s3cret"]}]`, `"2h"`, "[{ {keys: (hidden), name: cdn} 2h}]"},
		{"channel", `{"input":["srt://cam.example:9000?passphrase=open s3cret"]}`, ``, "[{input srt://cam.example:9000?passphrase=*** }]"},
		{"encryption", `{"scheme":"cbcs"}`, `{"scheme":"cenc"}`, "[{scheme cbcs cenc}]"},
		{"membership", `{"url":"s3cret"}`, `{"url":"other"}`, "[{url (hidden) (hidden)}]"},
	} {
		if got := fmt.Sprint(Values(c[0], []byte(c[1]), []byte(c[2]))); got != c[3] {
			t.Errorf("%s: %s", c[0], got)
		}
	}
}
