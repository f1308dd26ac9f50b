package cdn

import (
	"net/http"
	"strings"
	"testing"
)

// An operator whose CDN refuses the edges' certificate must not be sent to check only the address.
func TestTheCheckNamesARefusedCertificate(t *testing.T) {
	f := func(status int, proxyStatus, want string) {
		t.Helper()
		if got := (reply{status: status, header: http.Header{"Proxy-Status": {proxyStatus}}}).problem(); !strings.Contains(got, want) {
			t.Errorf("%d %s: %s", status, proxyStatus, got)
		}
	}
	f(526, "", "certificate: that has to be valid")
	f(502, "weir-worker; error=tls_certificate_error", "certificate: that has to be valid")
	f(502, "", "certificate, or cannot connect")
	f(504, "", "can reach them")
}
