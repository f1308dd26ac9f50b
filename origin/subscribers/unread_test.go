package subscribers

import (
	"fmt"
	"strings"
	"testing"

	"weir/internal/protocol/api"
)

// A former customer stays one, whatever their billing system calls the column.
func TestTheUsualHeadingsOfExpiriesAndStatesAreRead(t *testing.T) {
	f := func(heading, cell, want string) {
		t.Helper()
		r := start(t)
		_, err := r.load("name," + heading + "\nann," + cell)
		if ann, _ := r.Accounts.Get(t.Context(), "ann"); err != nil || ann.State != want {
			t.Errorf("%s: %+v, %v", heading, ann, err)
		}
	}
	for _, heading := range []string{"Next Due Date", "Current Period End (UTC)", "Subscription End", "Paid Through", "Vencimento", "Date de fin"} {
		f(heading, "1999-03-01", api.SubscriberExpired)
	}
	f("Account Status", "Suspended", api.SubscriberSuspended)
}

func TestAnUnreadColumnThatMayEndASubscriptionRefusesItsFile(t *testing.T) {
	f := func(heading, cell, label string) {
		t.Helper()
		r, file := start(t), fmt.Sprintf("name,%q,expires\nann,,2099-01-31\nbob,%q,2099-01-31\n", heading, cell)
		_, err := r.load(file)
		if !strings.Contains(fmt.Sprint(err), fmt.Sprintf("--ignore-columns %q", label)) || !r.Accounts.IsEmpty() {
			t.Errorf("%s: %v", heading, err)
		}
		if got, err := r.load(file, ImportOptions{IgnoreColumns: []string{"other", label}}); err != nil || got.Added != 2 {
			t.Errorf("%s is ignored: %+v, %v", heading, got, err)
		}
	}
	f("Bitiş", "1 Mart 2025", "Bitiş")
	f("到期", "二〇二五年三月一日", "到期")
	f("Срок", "1740787200", "Срок")
	f("Days left", "-3", "Days left")
	f("Durum", "Askıda", "Durum")
	f("Account", "Askıda", "Account")
	f("Customer", "Expired", "Customer")
	f("Paid", "✗", "Paid")
	f("Billing State", "overdue", "Billing State")
	f("Period", "2025-02-01 - 2025-03-01", "Period")
	f("Billing Date", "2025-03-01", "Billing Date")
	f("Cancelled, or not (Q1)", "TRUE", "Cancelled  or not (Q1)")
	f("", "2025-03-01", "2")
}

func TestHarmlessColumnsAreOnlyNamed(t *testing.T) {
	file := "username,First Name,Phone,Country,Created,Posta,Soyadı,Unused\n"
	for i := range maxStates + 1 {
		file += fmt.Sprintf("c%d,Ann,0170 1234,NO,2020-01-31,c%[1]d@example.com,Kaya%s,\n", i, strings.Repeat("n", i))
	}
	got, err := start(t).load(file)
	if err != nil || !strings.Contains(fmt.Sprint(got.Warnings), "not read: First Name, Phone") {
		t.Errorf("%+v, %v", got, err)
	}
	if _, err := start(t).load(strings.Replace(file, "Kayan,", "cancelled,", 1) + "d,,,,,,Kayak,"); !strings.Contains(fmt.Sprint(err), `"Soyadı"`) {
		t.Errorf("with a state among many values: %v", err)
	}
}

func TestAnEmptyCellOpensNothing(t *testing.T) {
	r := start(t)
	r.put("ann", `{"expires": "2001-01-31", "suspended": true, "streams": 2, "max_height": 720}`)
	before := r.export()
	for file, want := range map[string]string{
		"name,expires\nann,":                        "--expires never",
		"name,exp_date\nann,NULL":                   "--expires never",
		"name,Next Due Date\nbob,0000-00-00":        "--expires never",
		"name,suspended\nann,":                      "would lift their suspension",
		"name,status\nann,NULL":                     "would lift their suspension",
		"name,streams\nann,":                        "would lift their limit",
		"name,quality\nann,-":                       "would lift their limit",
		"name,Active\nbob,":                         "would let them watch",
		"name,status\nbob,":                         "would let them watch",
		"name,Active\nbob,expired":                  "there is no date",
		"name,expires,Vencimento\nbob,,1 março":     "differ",
		"name,enabled,active\nbob,1,nee":            "differ",
		"name,status,Account Status\nbob,active,no": "--ignore-columns",
	} {
		if _, err := r.load(file); !strings.Contains(fmt.Sprint(err), want) || r.export() != before {
			t.Errorf("%q: %v", file, err)
		}
	}
	if _, err := r.load("name,status,expires\nann,expired,2001-01-31"); err != nil || r.export() != before {
		t.Errorf("the status expired: %v\n%s", err, r.export())
	}
	_, err := r.load("name,expires,suspended,streams,quality\nann,,no,unlimited,\n", ImportOptions{Expires: "never", IgnoreColumns: []string{"Quality"}})
	if err != nil || !strings.Contains(r.export(), "\nann,,all,,,720,,no,") {
		t.Errorf("on request: %v\n%s", err, r.export())
	}
}

func TestThePreviewCountsWhomAnImportOpens(t *testing.T) {
	r := start(t)
	_, err := r.load("name,expires,suspended\nann,2001-01-31,no\nbob,2099-01-31,yes\ncy,2099-01-31,no\ndan,,no")
	check(t, err)
	got, err := r.load("name,expires,suspended\nann,2099-01-31,no\nbob,2099-01-31,no\ncy,never,no\ndan,,no\neve,,no\nfay,2001-01-31,no", ImportOptions{DryRun: true})
	if err != nil || got.Opened != 3 || got.Endless != 2 {
		t.Errorf("%+v, %v", got, err)
	}
	if all, err := r.Accounts.List(t.Context(), Query{Expires: "never", Limit: 10}); err != nil || all.Total != 1 || all.Subscribers[0].Name != "dan" {
		t.Errorf("without an end: %+v, %v", all, err)
	}
}

// The usual exports need no option, and open nobody who has left.
func TestExportsOfOtherSystemsAreReadAsTheyAre(t *testing.T) {
	for _, file := range []string{
		"ID,First Name,Email Address,City,State,Postcode,Phone Number,Billing Cycle,Next Due Date,Status,Created\n" +
			"1,Ann,ann@example.com,Austin,TX,73301,512 555 0100,Monthly,2099-01-31,Active,2020-01-31\n" +
			"2,Bob,bob@example.com,Reno,NV,89501,,Monthly,0000-00-00,Fraud,2020-01-31",
		"Customer ID,Customer Email,Customer Name,Interval,Amount,Status,Created (UTC),Start Date (UTC),Current Period End (UTC)\n" +
			"cus_1,ann@example.com,Ann,month,9.99,trialing,2020-01-31 10:00,2020-01-31 10:00,2099-01-31 10:00\n" +
			"cus_2,bob@example.com,Bob,month,9.99,unpaid,2020-01-31 10:00,2020-01-31 10:00,2099-01-31 10:00",
		"customer_email,billing_phone,billing_city,billing_state,subscription_status,start_date,next_payment_date,order_total\n" +
			"ann@example.com,0170 1,Austin,TX,wc-active,2020-01-31,2099-01-31,9\nbob@example.com,,Reno,NV,wc-on-hold,2020-01-31,0,9",
		"id,username,password,exp_date,admin_enabled,allowed_ips,is_mag,created_at,deleted_at\n" +
			"1,ann,tulips,4073500800,1,[],0,1600000000,0000-00-00 00:00:00\n2,bob,roses,1700000000,1,[],0,1600000000,NULL",
		"Benutzername;Telefonnummer;Erstellt am;Gültig bis;Status\nann;0170 1;31.01.2020;31.01.2099;aktiv\nbob;;31.01.2020;31.01.2099;gekündigt",
	} {
		if got, err := start(t).load(file); err != nil || got.Added != 2 || got.Opened != 1 || got.Endless != 0 {
			t.Errorf("%s\n%+v, %v", file, got, err)
		}
	}
}
