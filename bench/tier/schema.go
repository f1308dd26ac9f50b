package tier

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"
)

// schemaKey is the variable that make test-schema and make release set.
const schemaKey = "WEIR_DASH_SCHEMA"

// xlink stands in for the schema that DASH-MPD.xsd imports from the network.
const xlink = `<schema xmlns="http://www.w3.org/2001/XMLSchema" targetNamespace="http://www.w3.org/1999/xlink">
<attribute name="href" type="string"/><attribute name="actuate" type="string"/><attribute name="type" type="string"/><attribute name="show" type="string"/></schema>`

// steering matches what ETSI TS 103 998 adds to an MPD. The schema of the standard's fifth edition has neither.
var steering = regexp.MustCompile(`(<Location) serviceLocation="[^"]*"|<ContentSteering [^<]*</ContentSteering>`)

// ValidMPD has xmllint validate an MPD, if the variable WEIR_DASH_SCHEMA names the standard's DASH-MPD.xsd.
func ValidMPD(t testing.TB, text []byte) {
	t.Helper()
	if os.Getenv(schemaKey) == "" {
		return
	}
	if out, err := xmllint(t, steering.ReplaceAll(text, []byte("$1"))); err != nil {
		t.Errorf("xmllint: %v\n%s\n%s", err, out, text)
	}
}

func xmllint(t testing.TB, text []byte) ([]byte, error) {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "xlink.xsd"), []byte(xlink), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("xmllint", "--nonet", "--noent", "--noout", "--path", dir, "--schema", os.Getenv(schemaKey), "-")
	cmd.Stdin = bytes.NewReader(text)
	return cmd.CombinedOutput()
}
