package alerts

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"mime"
	"mime/quotedprintable"
	"net"
	"net/http"
	"net/http/httptest"
	"net/mail"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/emersion/go-sasl"
	"github.com/emersion/go-smtp"
	client "github.com/wneessen/go-mail/smtp"

	"weir/node/config"
	"weir/node/operations/status"
)

const title = "<!channel> @everyone **Füße** & [x](y) `z` =?utf-8?b?eA==?=\r\nBcc: eve@example.com"

func messageWithTitle() *message {
	return newMessage("m1", cleaned([]status.Finding{finding(status.Video, "v", title)}, nil), nil, 1)
}

func targetOf(t *testing.T, url string) config.AlertTarget {
	t.Helper()
	target, err := config.ParseAlertTarget(url)
	if err != nil {
		t.Fatal(err)
	}
	return target
}

func TestEachChatGetsItsFormatAndTitlesStayText(t *testing.T) {
	type request struct {
		*http.Request
		body string
	}
	requests := make(chan request, 1)
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		requests <- request{r, string(body)}
	}))
	defer server.Close()
	post := func(path string, m *message) (r request, fields object) {
		t.Helper()
		if err := deliver(t.Context(), targetOf(t, server.URL+path), m); err != nil {
			t.Fatal(err)
		}
		r = <-requests
		if r.Header.Get("Content-Type") == "application/json" && json.Unmarshal([]byte(r.body), &fields) != nil {
			t.Fatalf("%s: %s", path, r.body)
		}
		return r, fields
	}
	has := func(text any, want string) bool { return strings.Contains(text.(string), want) }
	m := messageWithTitle()
	if _, got := post("/x#format=slack", m); !has(got["text"], "&lt;!channel&gt; @everyone **Füße** &amp; [x]") || got["mrkdwn"] != false {
		t.Errorf("Slack: %v", got)
	}
	r, got := post("/x#format=discord", m)
	if !has(got["content"], "\\<!channel\\> \\@everyone \\*\\*Füße\\*\\* & \\[x\\](y) \\`z\\`") || !has(r.body, `"allowed_mentions":{"parse":[]}`) {
		t.Errorf("Discord: %s", r.body)
	}
	if _, got := post("/bot1:abc/sendMessage?chat_id=-100", m); got["text"] != m.Text || got["chat_id"] != "-100" || got["parse_mode"] != nil {
		t.Errorf("Telegram: %v", got)
	}
	r, _ = post("/topic#format=ntfy", m)
	if subject, _ := new(mime.WordDecoder).DecodeHeader(r.Header.Get("Title")); r.body != m.Text || subject != m.Subject || r.URL.Path != "/topic" {
		t.Errorf("ntfy: %v %s", r.Header, r.body)
	}
	if _, got := post("/x", m); got["text"] != m.Text || got["open"] != 1.0 || len(got["ended"].([]any)) != 0 {
		t.Errorf("JSON: %v", got)
	}
	long := &message{Text: strings.Repeat("*ü", 5000)}
	_, discord := post("/x#format=discord", long)
	ntfy, _ := post("/x#format=ntfy", long)
	if len(discord["content"].(string)) > 2000 || len(ntfy.body) > 4096 {
		t.Error("a long message would be refused")
	}
}

// A mailServer takes mail from ann unless it is spam or for a mailbox that is gone, and repeats a wrong password in its error.
type mailServer struct {
	addr    string
	roots   *x509.CertPool
	letters chan string // each begins with a line of its recipients
}

type mailSession struct {
	*mailServer
	conn *smtp.Conn
	to   []string
}

func (*mailSession) AuthMechanisms() []string             { return []string{sasl.Plain} }
func (*mailSession) Mail(string, *smtp.MailOptions) error { return nil }
func (s *mailSession) Reset()                             { s.to = nil }
func (*mailSession) Logout() error                        { return nil }

func (*mailSession) Auth(string) (sasl.Server, error) {
	return sasl.NewPlainServer(func(_, user, password string) error {
		if user == "office" {
			return &smtp.SMTPError{Code: 535, EnhancedCode: smtp.EnhancedCode{5, 7, 139}, Message: "basic authentication is disabled"}
		}
		if user != "ann" || password != "se/cret" {
			return errors.New(password + " is wrong")
		}
		return nil
	}), nil
}

func (s *mailSession) Rcpt(to string, _ *smtp.RcptOptions) error {
	if !strings.ContainsAny(s.conn.Hostname(), ".[") {
		return &smtp.SMTPError{Code: 504, Message: "greet with a full name"}
	}
	if strings.HasPrefix(to, "gone@") {
		return &smtp.SMTPError{Code: 550, Message: "no such user"}
	}
	s.to = append(s.to, to)
	return nil
}

func (s *mailSession) Data(r io.Reader) error {
	text, err := io.ReadAll(r)
	if bytes.Contains(text, []byte("casino")) {
		return &smtp.SMTPError{Code: 550, EnhancedCode: smtp.EnhancedCode{5, 7, 30}, Message: "this is spam"} // Gmail's code for DKIM, and Microsoft's for a login
	}
	s.letters <- "Envelope: " + strings.Join(s.to, " ") + "\r\n" + string(text)
	return err
}

func listen(t *testing.T) net.Listener {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { ln.Close() })
	return ln
}

// serveMail starts a server with "starttls", "smtps" or no TLS. One with TLS takes no login without it.
func serveMail(t *testing.T, security string) *mailServer {
	certified := httptest.NewTLSServer(nil)
	certified.Close()
	ln := listen(t)
	m := &mailServer{ln.Addr().String(), x509.NewCertPool(), make(chan string, 4)}
	m.roots.AddCert(certified.Certificate())
	server := smtp.NewServer(smtp.BackendFunc(func(c *smtp.Conn) (smtp.Session, error) { return &mailSession{mailServer: m, conn: c}, nil }))
	secure := &tls.Config{Certificates: certified.TLS.Certificates}
	switch security {
	case "starttls":
		server.TLSConfig = secure
	case "smtps":
		ln = tls.NewListener(ln, secure)
	default:
		server.AllowInsecureAuth = true
	}
	go server.Serve(ln)
	t.Cleanup(func() { server.Close() })
	return m
}

const addresses = "?from=weir@example.com&to=a@example.com,b+tv@example.com"

func TestMailArrivesAsPlainTextWithEachKindOfTLS(t *testing.T) {
	for security, scheme := range map[string]string{"": "smtp", "starttls": "smtp", "smtps": "smtps"} {
		server, m := serveMail(t, security), messageWithTitle()
		target := targetOf(t, scheme+"://ann:se%2Fcret@"+server.addr+addresses)
		if err := sendMail(t.Context(), target, m, server.roots); err != nil {
			t.Fatalf("%q: %v", security, err)
		}
		letter, err := mail.ReadMessage(strings.NewReader(<-server.letters))
		if err != nil {
			t.Fatal(err)
		}
		h := letter.Header
		subject, _ := new(mime.WordDecoder).DecodeHeader(h.Get("Subject"))
		body, _ := io.ReadAll(quotedprintable.NewReader(letter.Body))
		if subject != m.Subject || h.Get("Bcc") != "" || h.Get("Envelope") != "a@example.com b+tv@example.com" ||
			!strings.HasPrefix(h.Get("Content-Type"), "text/plain") || !strings.Contains(string(body), m.Began[0]) {
			t.Errorf("%q: %v\n%s", security, h, body)
		}
		if security != "" && sendMail(t.Context(), target, m, x509.NewCertPool()) == nil {
			t.Errorf("%q: an unknown certificate is taken", security)
		}
	}
}

// sendQueued makes one attempt for each of some messages, and returns the target's outbox.
func sendQueued(t *testing.T, url string, texts ...string) (*Announcer, *outbox) {
	a := New(Options{Log: slog.New(slog.DiscardHandler)})
	a.follow(config.Alerts{To: []string{url}})
	b := a.outboxes[0]
	for _, text := range texts {
		a.enqueue(b, &message{Subject: "weir", Text: text})
	}
	for range texts {
		a.send(t.Context(), b, b.queue[0])
	}
	return a, b
}

// A colleague has left, and their mailbox was deleted.
func TestAMailboxThatIsGoneKeepsNoMailFromTheOthers(t *testing.T) {
	server := serveMail(t, "")
	a, b := sendQueued(t, "smtp://"+server.addr+"?from=weir@example.com&to=a@example.com,gone@example.com,b@example.com", "news")
	if got := a.Warnings().Texts(); len(server.letters) != 2 || len(b.queue) != 0 || len(got) != 1 || !strings.Contains(got[0], "no mail for gone@example.com: ") || !strings.Contains(got[0], "no such user") {
		t.Errorf("%d mails, %d to be sent again, and the warnings %q", len(server.letters), len(b.queue), got)
	}
	if _, b := sendQueued(t, "smtp://"+server.addr+"?from=weir@example.com&to=gone@example.com,gone@example.org", "news"); len(b.queue) != 1 {
		t.Error("a message that nobody has got is dropped")
	}
}

func TestAMessageThatIsRefusedHoldsUpNoLaterOne(t *testing.T) {
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if body, _ := io.ReadAll(r.Body); bytes.Contains(body, []byte("casino")) {
			w.WriteHeader(http.StatusBadRequest)
		}
	}))
	defer web.Close()
	for _, url := range []string{web.URL, "smtp://" + serveMail(t, "").addr + addresses} {
		if a, _ := sendQueued(t, url, "channel casino"); len(a.Warnings()) != 1 {
			t.Errorf("%s: nobody learns of the loss", url)
		}
		if a, b := sendQueued(t, url, "channel casino", "machine m2"); len(b.queue) != 0 || a.Warnings() != nil {
			t.Errorf("%s: %d messages wait, with the warnings %q", url, len(b.queue), a.Warnings())
		}
	}
}

func TestAPasswordLeavesTheMachineOnlyWithTLS(t *testing.T) {
	l := &login{user: "ann", password: "secret"}
	if _, sent, err := l.Start(&client.ServerInfo{Name: "mail.example", Auth: []string{"PLAIN"}}); err == nil || sent != nil {
		t.Errorf("sent %q", sent)
	}
	if _, _, err := l.Start(&client.ServerInfo{Name: "mail.example", Auth: []string{"LOGIN"}, TLS: true}); err != nil {
		t.Error(err)
	}
}

func TestATestReportsEachTargetWithoutItsSecret(t *testing.T) {
	const secret = "very-secret-token"
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch strings.Split(r.URL.Path, "/")[1] {
		case "moved":
			http.Redirect(w, r, "/well/"+secret, http.StatusTemporaryRedirect)
		case "gone":
			http.Error(w, r.URL.Path, http.StatusNotFound)
		}
	}))
	defer web.Close()
	// One hangs up at once, and one never says anything.
	rude, silent, server := listen(t), listen(t), serveMail(t, "")
	go func() {
		for conn, err := rude.Accept(); err == nil; conn, err = rude.Accept() {
			conn.Close()
		}
	}()
	cfg := config.Alerts{Heartbeat: web.URL + "/well/" + secret, To: []string{
		web.URL + "/well/" + secret,
		"smtp://" + server.addr + addresses,
		web.URL + "/moved/" + secret,
		web.URL + "/gone/" + secret,
		"http://" + rude.Addr().String() + "/bot1:" + secret + "/sendMessage?chat_id=1",
		"smtp://ann:" + secret + "@" + server.addr + addresses,
		"smtp://ann:" + secret + "@" + silent.Addr().String() + addresses,
	}}
	var log bytes.Buffer
	a := New(Options{Name: func() string { return "m1" }, Config: func() config.Alerts { return cfg }, Log: slog.New(slog.NewTextHandler(&log, nil))})
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
	defer cancel()
	result, err := a.Test(ctx)
	var got []string
	for _, r := range result.Targets {
		got = append(got, r.Format+" "+r.Error+".")
	}
	want := []string{"json .", "mail .", "redirect (307)", "404 Not Found", "telegram ", "*** is wrong", "does not respond in time: it sends no greeting, and on port 465", "heartbeat ."}
	if err != nil || result.Passed || !slices.EqualFunc(got, want, strings.Contains) || len(a.Warnings()) != 5 {
		t.Errorf("%v: %q, with the warnings %q", err, got, a.Warnings())
	}
	if got := result.Targets[2].Target; got != web.URL+"/***#[3]" {
		t.Errorf("the second webhook of a host is shown as %s", got)
	}
	shown, _ := json.Marshal([]any{result, a.Warnings(), log.String()})
	if bytes.Contains(shown, []byte(secret)) {
		t.Errorf("the secret is shown: %s", shown)
	}
}

func TestTheGreetingIsAFullNameOrAnAddress(t *testing.T) {
	for host, want := range map[string]string{"tv1.example.com": "tv1.example.com", "tv1": "[192.0.2.1]", "": "[192.0.2.1]", "tv_1.example.com": "[192.0.2.1]",
		"10.0.0.1": "[192.0.2.1]", "localhost.localdomain": "[192.0.2.1]", "ip-10-0-0-1.ec2.internal": "[192.0.2.1]"} {
		if got := greeting(host, netip.MustParseAddr("::ffff:192.0.2.1")); got != want {
			t.Errorf("%q: %s", host, got)
		}
	}
	if got := greeting("tv1", netip.MustParseAddr("fe80::1%eth0")); got != "[IPv6:fe80::1]" {
		t.Error(got)
	}
}

func TestAMailServersRefusalComesWithWhatToDo(t *testing.T) {
	server := serveMail(t, "")
	for start, want := range map[string][]string{"smtps://": {"write smtp://"}, "smtp://office:secret@": {"basic authentication is disabled", "MX host"}} {
		_, b := sendQueued(t, start+server.addr+addresses, "news")
		for _, text := range want {
			if !strings.Contains(textOf(b.err), text) {
				t.Errorf("%s: %v", start, b.err)
			}
		}
	}
}
