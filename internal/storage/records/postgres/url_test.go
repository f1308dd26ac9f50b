package postgres

import (
	"strings"
	"testing"
)

func TestNoPartOfAPasswordIsShown(t *testing.T) {
	for address, want := range map[string]string{
		"postgres://u:hush@db/weir":                              "postgres://u:***@db/weir",
		"postgresql://u:hush:%40hush@a:1,b:2/weir":               "postgresql://u:***@a:1,b:2/weir",
		"postgres://u@db:5432/weir?password=hush&sslmode=allow":  "postgres://u@db:5432/weir?password=***&sslmode=allow",
		"postgres:///weir?host=/run/postgresql&sslpassword=hush": "postgres:///weir?host=/run/postgresql&sslpassword=***",
		"postgres://db?oauth_client_secret=hush":                 "oauth_client_secret=***",
		"postgres://db?scram_client_key=hush":                    "scram_client_key=***",
		"host=db password=hush":                                  "no URL of PostgreSQL",
		"mysql://u:hush@db/weir":                                 "no URL of PostgreSQL",
		"postgres://u:12/hush@db/weir":                           "must be escaped",
		"postgres://u:a@hush@db/weir":                            "must be escaped",
		"postgres://u:a#hush@db/weir":                            "must be escaped",
		"postgres://u:%hush@db/weir":                             "must be escaped",
		"postgres://u:hush@db:port/weir":                         "is invalid",
		"postgres://u:hush@db/weir?sslmode=maybe":                "sslmode",
	} {
		got := Redacted(address)
		if err := CheckURL(address); err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, want) || strings.Contains(got, "hu") {
			t.Errorf("%s: got %q, want %q", address, got, want)
		}
	}
}

func TestTheEnvironmentFillsInTheURL(t *testing.T) {
	t.Setenv("PGPASSWORD", "hush")
	t.Setenv("PGSSLMODE", "verify-full")
	cfg, err := parse("postgres://u@db.example/weir?requiressl=1")
	must(t, err)
	if c := cfg.ConnConfig; c.Password != "hush" || c.TLSConfig.ServerName != "db.example" || c.TLSConfig.InsecureSkipVerify || len(c.Fallbacks) > 0 {
		t.Error("PGPASSWORD or PGSSLMODE is ignored")
	}
}
