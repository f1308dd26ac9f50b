package alerts

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	netmail "net/mail"
	"net/netip"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/wneessen/go-mail"
	"github.com/wneessen/go-mail/smtp"

	"weir/internal/transport/dns"
	"weir/node/config"
)

// maxReplies bounds all that a mail server sends on one connection, in bytes.
const maxReplies = 256 << 10

// sendMail sends a message as plain text. roots may sign the server's certificate; nil: the system's CAs.
func sendMail(ctx context.Context, t config.AlertTarget, m *message, roots *x509.CertPool) error {
	ctx, cancel := context.WithCancel(ctx) // which closes the connection
	defer cancel()
	secure := &tls.Config{ServerName: t.URL.Hostname(), RootCAs: roots}
	conn, err := dialMail(ctx, t)
	if err != nil {
		return err
	}
	var line net.Conn = conn
	if t.URL.Scheme == "smtps" {
		line = tls.Client(conn, secure)
	}
	host, _ := os.Hostname() // without one, the address serves
	options := []mail.Option{mail.WithTimeout(sendTimeout), mail.WithTLSConfig(secure), mail.WithTLSPolicy(mail.TLSOpportunistic),
		mail.WithHELO(greeting(host, conn.LocalAddr().(*net.TCPAddr).AddrPort().Addr())),
		mail.WithDialContextFunc(func(context.Context, string, string) (net.Conn, error) { return line, nil })}
	if t.NoTLS || t.URL.Scheme == "smtps" { // that has TLS from the start
		options = append(options, mail.WithTLSPolicy(mail.NoTLS))
	}
	if t.URL.User != nil {
		password, _ := t.URL.User.Password()
		options = append(options, mail.WithSMTPAuthCustom(&login{user: t.URL.User.Username(), password: password}))
	}
	client, err := mail.NewClient(t.URL.Hostname(), options...)
	if err != nil {
		return err
	}
	if err := client.DialWithContext(ctx); err != nil {
		return adviseOnMail(err, t, conn.replies.N == maxReplies)
	}
	defer client.Close() // an error of the farewell must not have it sent again
	err = post(client, t.From.String(), t.To, m)
	if !isRefusal(err, mail.ErrSMTPRcptTo) || len(t.To) == 1 {
		return err
	}
	// The library sends nothing if one mailbox is gone, and does not say which.
	var refused []string
	var reason error
	for i, one := range t.To {
		if err := post(client, t.From.String(), t.To[i:i+1], m); err != nil {
			refused, reason = append(refused, one.Address), err
		}
	}
	switch len(refused) {
	case 0:
		return nil
	case len(t.To):
		return err
	}
	return finalError{fmt.Errorf("it takes no mail for %s: %w", strings.Join(refused, ", "), reason)}
}

var (
	fullName  = regexp.MustCompile(`(?i)^([a-z0-9]([a-z0-9-]*[a-z0-9])?\.)+[a-z]([a-z0-9-]*[a-z0-9])$`)
	localName = regexp.MustCompile(`(?i)^localhost\.|\.(local|localdomain|localhost|internal|lan|home|arpa)$`)
)

// greeting returns what follows EHLO: the machine's name if that is a full one, or else its address (RFC 5321, 4.1.3 and 4.1.4).
func greeting(host string, own netip.Addr) string {
	own = own.Unmap().WithZone("")
	switch {
	case fullName.MatchString(host) && !localName.MatchString(host):
		return host
	case own.Is6():
		return "[IPv6:" + own.String() + "]"
	}
	return "[" + own.String() + "]"
}

// noPasswords matches the codes with which Microsoft 365 refuses a login by password.
var noPasswords = regexp.MustCompile(`\b5\.7\.(30|139)\b`)

// adviseOnMail adds what to do to an error of the greeting or the login, if its cause is known. Later on, other servers mean
// other things by the same codes. silent: the server has not sent a byte.
func adviseOnMail(err error, t config.AlertTarget, silent bool) error {
	_, notTLS := errors.AsType[tls.RecordHeaderError](err)
	switch {
	case silent && t.URL.Scheme == "smtp":
		return advisedError{err, "it sends no greeting, and on port 465 a server waits for TLS: write smtps:// for such a port"}
	case notTLS && t.URL.Scheme == "smtps":
		return advisedError{err, "this port does not start with TLS: write smtp://, or use port 465"}
	case noPasswords.MatchString(err.Error()):
		return advisedError{err, "Microsoft 365 takes no passwords by default: send to your domain's MX host on port 25, without a login"}
	}
	return err
}

// post sends one mail on the client's connection.
func post(client *mail.Client, from string, to []*netmail.Address, m *message) error {
	letter, err := letterOf(from, to, m)
	if err != nil {
		return err
	}
	err = client.Send(letter)
	switch {
	case letter.IsDelivered():
		return nil
	case isRefusal(err, mail.ErrSMTPDataClose): // as by a filter of spam
		return finalError{err}
	}
	return err
}

// isRefusal reports whether a server has ended a step with a permanent error (RFC 5321, 4.2.1).
func isRefusal(err error, step mail.SendErrReason) bool {
	e, ok := errors.AsType[*mail.SendError](err)
	return ok && e.Reason == step && e.ErrorCode()/100 == 5
}

func letterOf(from string, recipients []*netmail.Address, m *message) (*mail.Msg, error) {
	letter := mail.NewMsg(mail.WithNoDefaultUserAgent())
	var to []string
	for _, address := range recipients {
		to = append(to, address.String())
	}
	letter.Subject(m.Subject)
	letter.SetDateWithValue(m.Time)
	letter.SetGenHeader("Auto-Submitted", "auto-generated") // RFC 3834, 5: it gets no automatic replies
	letter.SetBodyString(mail.TypeTextPlain, m.Text+"\n")
	return letter, errors.Join(letter.From(from), letter.To(to...))
}

// dialMail returns a connection that ends with ctx.
func dialMail(ctx context.Context, t config.AlertTarget) (*boundedConn, error) {
	port := cmp.Or(t.URL.Port(), map[string]string{"smtp": "587", "smtps": "465"}[t.URL.Scheme])
	raw, err := dns.Dial(testTimeout)(ctx, "tcp", net.JoinHostPort(t.URL.Hostname(), port))
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { raw.Close() })
	return &boundedConn{raw, io.LimitedReader{R: raw, N: maxReplies}}, nil
}

type boundedConn struct {
	net.Conn
	replies io.LimitedReader
}

func (c *boundedConn) Read(p []byte) (int, error) { return c.replies.Read(p) }

// A login takes a mechanism that the server offers. The library's own choice knows only of TLS that it has dialled itself.
type login struct {
	smtp.Auth
	user, password string
}

// Start implements [smtp.Auth].
func (l *login) Start(server *smtp.ServerInfo) (string, []byte, error) {
	switch {
	case !server.TLS && !config.Loopback(net.JoinHostPort(server.Name, "0")):
		return "", nil, errors.New("the connection has no TLS, so the password is not sent: use smtps://, or a port with STARTTLS")
	case slices.Contains(server.Auth, "PLAIN"):
		l.Auth = smtp.PlainAuth("", l.user, l.password, server.Name, true)
	case slices.Contains(server.Auth, "LOGIN"):
		l.Auth = smtp.LoginAuth(l.user, l.password, server.Name, true)
	case slices.Contains(server.Auth, "CRAM-MD5"):
		l.Auth = smtp.CRAMMD5Auth(l.user, l.password)
	case slices.Contains(server.Auth, "XOAUTH2"):
		return "", nil, errors.New("the server takes no passwords, only OAuth: send to your domain's MX host on port 25 without a login, or use a relay")
	default:
		return "", nil, errors.New("the server offers no login by PLAIN, LOGIN or CRAM-MD5: leave out the user, or try another port")
	}
	return l.Auth.Start(server)
}
