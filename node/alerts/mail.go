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
	options := []mail.Option{mail.WithTimeout(sendTimeout), mail.WithTLSConfig(secure), mail.WithTLSPolicy(mail.TLSOpportunistic),
		mail.WithDialContextFunc(func(context.Context, string, string) (net.Conn, error) { return dialMail(ctx, t, secure) })}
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
		return err
	}
	defer client.Close() // an error of the farewell must not have it sent again
	err = post(client, t.From.String(), t.To, m)
	if !isRefusal(err, mail.ErrSMTPRcptTo) || len(t.To) == 1 {
		return err
	}
	// The library sends nothing if one mailbox is gone, and does not say which.
	var refused []string
	for i, one := range t.To {
		if post(client, t.From.String(), t.To[i:i+1], m) != nil {
			refused = append(refused, one.Address)
		}
	}
	switch len(refused) {
	case 0:
		return nil
	case len(t.To):
		return err
	}
	return finalError{fmt.Errorf("it takes no mail for %s", strings.Join(refused, ", "))}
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
func dialMail(ctx context.Context, t config.AlertTarget, secure *tls.Config) (net.Conn, error) {
	port := cmp.Or(t.URL.Port(), map[string]string{"smtp": "587", "smtps": "465"}[t.URL.Scheme])
	raw, err := dns.Dial(testTimeout)(ctx, "tcp", net.JoinHostPort(t.URL.Hostname(), port))
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { raw.Close() })
	conn := boundedConn{raw, io.LimitReader(raw, maxReplies)}
	if t.URL.Scheme == "smtps" {
		return tls.Client(conn, secure), nil
	}
	return conn, nil
}

type boundedConn struct {
	net.Conn
	replies io.Reader
}

func (c boundedConn) Read(p []byte) (int, error) { return c.replies.Read(p) }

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
	default:
		return "", nil, errors.New("the server offers no login by PLAIN, LOGIN or CRAM-MD5: leave out the user, or try another port")
	}
	return l.Auth.Start(server)
}
