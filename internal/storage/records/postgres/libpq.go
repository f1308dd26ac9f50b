package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"weir/internal/transport/outside"
)

// unknownToPgx has the parameters of libpq that pgx would send to the server, each with its environment variable.
var unknownToPgx = map[string]string{
	"fallback_application_name": "",
	"gssencmode":                "PGGSSENCMODE",
	"hostaddr":                  "PGHOSTADDR",
	"keepalives":                "",
	"keepalives_count":          "",
	"keepalives_idle":           "",
	"keepalives_interval":       "",
	"requirepeer":               "PGREQUIREPEER",
	"requiressl":                "",
	"ssl_max_protocol_version":  "PGSSLMAXPROTOCOLVERSION",
	"ssl_min_protocol_version":  "PGSSLMINPROTOCOLVERSION",
	"sslcrl":                    "PGSSLCRL",
	"sslcrldir":                 "PGSSLCRLDIR",

	// These have no effect, and a connection is no less safe without them.
	"authtype": "", "gssdelegation": "", "gsslib": "", "load_balance_hosts": "", "oauth_client_id": "",
	"oauth_client_secret": "", "oauth_issuer": "", "oauth_scope": "", "replication": "", "scram_client_key": "",
	"scram_server_key": "", "sslcompression": "", "sslkeylogfile": "", "tcp_user_timeout": "", "tty": "",
}

// parameters has the values of [unknownToPgx].
type parameters map[string]string

// takeParameters removes them from what c sends to the server.
func takeParameters(c *pgconn.Config) parameters {
	p := parameters{}
	for name, variable := range unknownToPgx {
		value, given := c.RuntimeParams[name]
		if !given {
			value = os.Getenv(variable)
		}
		p[name] = value
		delete(c.RuntimeParams, name)
	}
	return p
}

// apply has c connect as libpq would.
func (p parameters) apply(c *pgconn.Config) (err error) {
	if !slices.Contains([]string{"", "disable", "prefer"}, p["gssencmode"]) {
		return errors.New("gssencmode must be disable or prefer, since weir has no GSSAPI: encrypt with sslmode=verify-full")
	}
	c.RuntimeParams["application_name"] = cmp.Or(c.RuntimeParams["application_name"], p["fallback_application_name"], "weir")
	if c.DialFunc, err = p.dialer(c.DialFunc); err != nil {
		return err
	}
	attempts := attemptsOf(c)
	hosts := byHost(attempts)
	if len(hosts) > 1 && c.ValidateConnect == nil {
		c.ValidateConnect = pgconn.ValidateConnectTargetSessionAttrsReadWrite // a standby is of no use
	}
	if err := p.setAddresses(hosts); err != nil {
		return err
	}
	c.Host = attempts[0].Host
	return p.restrictTLS(attempts)
}

func attemptsOf(c *pgconn.Config) []*pgconn.FallbackConfig {
	return append([]*pgconn.FallbackConfig{{Host: c.Host, Port: c.Port, TLSConfig: c.TLSConfig}}, c.Fallbacks...)
}

// byHost groups pgx's attempts to connect. It makes two for a host where TLS is optional.
func byHost(attempts []*pgconn.FallbackConfig) (hosts [][]*pgconn.FallbackConfig) {
	for a := attempts; len(a) > 0; {
		n := 1
		if len(a) > 1 && a[0].Host == a[1].Host && (a[0].TLSConfig == nil) != (a[1].TLSConfig == nil) {
			n = 2
		}
		hosts = append(hosts, a[:n])
		a = a[n:]
	}
	return hosts
}

// setAddresses applies hostaddr. Certificates are still checked against the hosts' names.
func (p parameters) setAddresses(hosts [][]*pgconn.FallbackConfig) error {
	if p["hostaddr"] == "" {
		return nil
	}
	addresses := strings.Split(p["hostaddr"], ",")
	if len(addresses) != len(hosts) {
		return fmt.Errorf("hostaddr needs one address for each host, and has %d for %d", len(addresses), len(hosts))
	}
	for i, address := range addresses {
		if _, err := netip.ParseAddr(address); err != nil && address != "" {
			return errors.New("hostaddr takes only IP addresses")
		}
		for _, attempt := range hosts[i] {
			attempt.Host = cmp.Or(address, attempt.Host)
		}
	}
	return nil
}

// dialer applies the keepalives and requirepeer to the connections of dial.
func (p parameters) dialer(dial pgconn.DialFunc) (pgconn.DialFunc, error) {
	on, err1 := p.number("keepalives", 1)
	idle, err2 := p.number("keepalives_idle", 0)
	interval, err3 := p.number("keepalives_interval", 0)
	count, err4 := p.number("keepalives_count", 0)
	if err := cmp.Or(err1, err2, err3, err4); err != nil {
		return nil, err
	}
	keepAlive := net.KeepAliveConfig{
		Enable:   on != 0,
		Idle:     time.Duration(idle) * time.Second,
		Interval: time.Duration(interval) * time.Second,
		Count:    count,
	}
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		if err := outside.Check(); err != nil {
			return nil, err
		}
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		if socket, ok := conn.(*net.TCPConn); ok {
			if err := socket.SetKeepAliveConfig(keepAlive); err != nil {
				return nil, errors.Join(fmt.Errorf("keepalives: %w", err), conn.Close())
			}
		}
		if socket, ok := conn.(*net.UnixConn); ok && p["requirepeer"] != "" {
			if err := checkPeer(socket, p["requirepeer"]); err != nil {
				return nil, errors.Join(fmt.Errorf("requirepeer: %w", err), conn.Close())
			}
		}
		return conn, nil
	}, nil
}

func (p parameters) number(name string, unset int) (int, error) {
	if p[name] == "" {
		return unset, nil
	}
	n, err := strconv.Atoi(strings.TrimSpace(p[name]))
	if err != nil {
		return 0, fmt.Errorf("%s must be a whole number", name)
	}
	return n, nil
}
