package admin

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"weir/internal/transport/web"
)

// The wrong file in an import must not take the memory that viewers need.
func TestABodyThatIsTooLargeIsNotRead(t *testing.T) {
	const most = 1 << 20
	f := func(size int, stated int64, refused bool, wantRead int) {
		t.Helper()
		text := strings.Repeat("abcdefg", size)[:size]
		body := strings.NewReader(text)
		r := httptest.NewRequest(http.MethodPost, "/", body)
		r.ContentLength = stated
		r.Body = newBoundedBody(httptest.NewRecorder(), r.Body)
		got, err := readUpTo(r, most)
		if refused && web.ReasonOf(err) != "too_large" || !refused && string(got) != text {
			t.Errorf("%d bytes, stated as %d: got %d, %v", size, stated, len(got), err)
		}
		if read := size - body.Len(); read != wantRead {
			t.Errorf("%d bytes, stated as %d: %d were read, want %d", size, stated, read, wantRead)
		}
	}
	f(most, most, false, most)
	f(most, -1, false, most)
	f(most+1, most+1, true, 0)
	f(2*most, -1, true, most+1)
}
