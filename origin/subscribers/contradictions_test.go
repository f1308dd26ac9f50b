package subscribers

import (
	"fmt"
	"strings"
	"testing"
)

// No customer is locked out, or let in, because the import has picked one of two columns.
func TestColumnsThatContradictEachOtherAreNamed(t *testing.T) {
	r := start(t)
	for file, want := range map[string]string{
		"name,Status,Active\nann,Active,1\nbob,Active,0":     `line 3: column "Status" lets them watch, and column "Active" suspends them`,
		"name,status,enabled\nann,disabled,yes":              `column "enabled" lets them watch, and column "status" suspends them`,
		"name,disabled,enabled\nann,1,1":                     `column "enabled" lets them watch, and column "disabled" suspends them`,
		"name,Online,Active\nann,No,0":                       "Active: beside a column Online",
		"name,enabled,active\nann,0,1":                       `"enabled" and "active" differ`,
		"name,disabled,banned\nann,0,1":                      `"disabled" and "banned" differ`,
		"name,expires,paid until\nann,2030-01-31,2031-01-31": `"expires" and "paid until" differ`,
		"name,password,pwd\nann,hunter2,hunter3":             `"password" and "pwd" differ`,
		"name,status,expires\nann,expired,2099-01-31":        "the date is in the future",
	} {
		_, err := r.load(file)
		if text := fmt.Sprint(err); !strings.Contains(text, want) || strings.Contains(text, "hunter") || r.export() != exportHeader {
			t.Errorf("%q: %v", file, err)
		}
	}
}

func TestThePreviewCountsWhomAnImportSuspends(t *testing.T) {
	r := start(t)
	_, err := r.load("name,suspended\nann,yes\nbob,no")
	check(t, err)
	before := r.export()
	got, err := r.load("name,enabled,admin_enabled,banned,status,expires,exp_date\n"+
		"ann,0,1,0,disabled,2030-01-31,1896134000\nbob,1,0,0,,,\ncid,1,1,1,,,\ndan,1,1,0,active,,", ImportOptions{DryRun: true})
	if err != nil || got.Suspended != 2 || got.Added != 2 || got.Updated != 2 || r.export() != before {
		t.Errorf("%+v, %v", got, err)
	}
}

// A customer could not log in with a hash for a password.
func TestWhatLooksLikeAHashIsNoPassword(t *testing.T) {
	r := start(t)
	digits := func(n int) string { return strings.Repeat("5f4dcc3b", 16)[:n] }
	for _, hash := range []string{
		digits(32), digits(40), digits(64), digits(128), digits(32) + ":salt", "*" + strings.ToUpper(digits(40)), digits(22) + "==", digits(43) + "=",
		"{SSHA}" + digits(32), "pbkdf2_sha256$600000$" + digits(30), "scrypt:32768:8:1$" + digits(30), "$apr1$" + digits(30), "AQAAAA" + digits(76) + "==",
	} {
		_, err := r.load("name,password\nann," + hash)
		if text := fmt.Sprint(err); !strings.Contains(text, "line 2: password: it is a hash") || strings.Contains(text, hash) {
			t.Errorf("%s: %v", hash, err)
		}
	}
	for file, password := range map[string]string{
		"name,Plain password\nann,%s": digits(32), "name,password\nann,=\"%s\"": digits(40), "name,pwd\nann,%s": "a-long-phrase-of-thirty-two-sign", "name,pass\nann,%s": digits(16),
	} {
		if _, err := r.load(fmt.Sprintf(file, password)); err != nil || !r.logsIn("ann", password) {
			t.Errorf("%q: %v", file, err)
		}
	}
}
