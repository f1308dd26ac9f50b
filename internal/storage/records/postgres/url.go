package postgres

import (
	"cmp"
	"context"
	"errors"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

var (
	userPassword  = regexp.MustCompile(`^([^:]*://[^:@]*):.*@`)
	queryPassword = regexp.MustCompile(`(?i)([?&][^=&]*(?:password|_secret|_key)=)[^&]*`)
)

// Redacted returns a URL that [CheckURL] accepts with *** in the place of its passwords.
func Redacted(address string) string {
	return queryPassword.ReplaceAllString(userPassword.ReplaceAllString(address, "$1:***@"), "$1***")
}

// CheckURL returns what is wrong with the URL of a database. The error has no part of a password.
func CheckURL(address string) error {
	_, err := parse(address)
	return err
}

// parse reads a URL, the environment, and the files that they name.
func parse(address string) (*pgxpool.Config, error) {
	scheme, rest, _ := strings.Cut(address, "://")
	user, host, hasUser := strings.Cut(rest, "@")
	_, badEscape := url.PathUnescape(rest)
	switch {
	case scheme != "postgres" && scheme != "postgresql":
		return nil, errors.New("this is no URL of PostgreSQL, as in postgres://weir:PASSWORD@db.example:5432/weir")
	// A part of such a password would pass for a host or a database, which errors name.
	case badEscape != nil || strings.ContainsAny(rest, "# \t\r\n") || hasUser && (strings.ContainsAny(user, "/?") || strings.Contains(host, "@")):
		return nil, errors.New("the URL has a character that must be escaped: in a password write %40 for @, %2F for /, %3F for ?, %23 for #, %25 for % and %20 for a space")
	}
	cfg, err := parseAsLibpq(address)
	if err != nil {
		text := err.Error()
		if i := strings.LastIndex(text, "`: "); i >= 0 { // pgx quotes the URL before that
			text = text[i+3:]
		}
		return nil, errors.New("the URL or a PG variable of the environment is invalid: " + text)
	}
	c := cfg.ConnConfig
	c.DefaultQueryExecMode = pgx.QueryExecModeExec          // prepares nothing, so neither a migration nor PgBouncer can fail a statement
	c.ConnectTimeout = cmp.Or(c.ConnectTimeout, patience/2) // for each host, so that the second of two is reached in time
	c.RuntimeParams["client_encoding"] = "UTF8"
	c.AfterConnect = keepSession
	cfg.BeforeConnect = func(_ context.Context, next *pgx.ConnConfig) error { return reparse(address, next) }
	if !strings.Contains(address, "pool_max_conns=") {
		cfg.MaxConns = maxConns
	}
	return cfg, nil
}

// reparse makes the settings of the next connection anew, since certificates and the password file may have been replaced.
func reparse(address string, next *pgx.ConnConfig) error {
	fresh, err := parse(address)
	if err == nil {
		fresh.ConnConfig.LookupFunc = next.LookupFunc
		*next = *fresh.ConnConfig
	}
	return err
}

// parseAsLibpq adds the parameters that pgx lacks.
func parseAsLibpq(address string) (*pgxpool.Config, error) {
	cfg, err := pgxpool.ParseConfig(address)
	if err != nil {
		return nil, err
	}
	// Two of them decide whether pgx has to set up TLS, so it parses again.
	p := takeParameters(&cfg.ConnConfig.Config)
	if p["hostaddr"] != "" && strings.HasPrefix(cfg.ConnConfig.Host, "/") {
		address = withParameter(address, "host", p["hostaddr"])
		if cfg, err = pgxpool.ParseConfig(address); err != nil {
			return nil, err
		}
	}
	inClear := func(attempt *pgconn.FallbackConfig) bool {
		return attempt.TLSConfig == nil && !strings.HasPrefix(attempt.Host, "/")
	}
	if p["requiressl"] == "1" && slices.ContainsFunc(attemptsOf(&cfg.ConnConfig.Config), inClear) {
		address = withParameter(address, "sslmode", "require")
	}
	if cfg, err = pgxpool.ParseConfig(address); err != nil {
		return nil, err
	}
	c := &cfg.ConnConfig.Config
	if isTLSUndecided(address, c) {
		c.AfterNetConnect = verifyOnInternet(attemptsOf(c))
	}
	return cfg, takeParameters(c).apply(c)
}

func withParameter(address, name, value string) string {
	address = strings.TrimRight(address, "?&")
	separator := "?"
	if strings.Contains(address, "?") {
		separator = "&"
	}
	return address + separator + name + "=" + url.QueryEscape(value)
}
