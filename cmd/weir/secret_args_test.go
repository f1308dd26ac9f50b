package main

import (
	"io"
	"strings"
	"testing"
)

// A camera's password is in no argument of the process, and what follows it on standard input stays there.
func TestASecretArgumentComesFromStandardInput(t *testing.T) {
	e := env{in: strings.NewReader("rtsp://a:b@c/1\r\n[\"rtmp://d/app/key\"]\nthe rest")}
	got, err := withSecrets(e, []string{"--input", "@-", "outputs=@-", "title=a=@-"})
	rest, _ := io.ReadAll(e.in)
	if text := strings.Join(append(got, string(rest)), " "); err != nil || text != `--input rtsp://a:b@c/1 outputs=["rtmp://d/app/key"] title=a=@- the rest` {
		t.Errorf("%s, %v", text, err)
	}
	if _, err := withSecrets(e, []string{"input=@-"}); err == nil {
		t.Error("without a line, the key would be removed")
	}
}

// A password in Windows-1252 would reach the node with other letters than it has.
func TestASecretInAnotherEncodingIsRefused(t *testing.T) {
	if _, err := readNewPassword(env{in: strings.NewReader("gr\xfc\xdfe aus k\xf6ln\n")}); err == nil || !strings.Contains(err.Error(), "not UTF-8") {
		t.Error(err)
	}
	if _, err := readNewPassword(env{in: strings.NewReader("s\x00e\x00c\x00r\x00e\x00t\x00\n\x00")}); err == nil || !strings.Contains(err.Error(), "not UTF-8") {
		t.Error("UTF-16 without a byte order mark:", err)
	}
	if line, err := readSecretLine(env{in: strings.NewReader("\uFEFFgrüße\r\n")}); err != nil || line != "grüße" {
		t.Errorf("%q, %v", line, err)
	}
}
