package subscribers

import (
	"context"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"unicode/utf16"

	"weir/bench/tier"
	"weir/internal/format/bom"
	"weir/internal/protocol/api"
	"weir/internal/storage/records"
	"weir/internal/transport/web"
)

func (r running) load(file string, o ...ImportOptions) (api.SubscribersImport, error) {
	return r.Bulk.Import(r.t.Context(), []byte(file), append(o, ImportOptions{})[0])
}

func (r running) export() (text string) {
	for after := ""; ; {
		part, err := r.Bulk.Export(r.t.Context(), after)
		check(r.t, err)
		text, after = text+part.CSV, part.Next
		if after == "" {
			return text
		}
	}
}

func wide(text string) (out string) {
	for _, u := range utf16.Encode([]rune(bom.Mark + text)) {
		out += string([]byte{byte(u), byte(u >> 8)})
	}
	return out
}

// Customers keep their passwords, however their list was saved.
func TestAFileIsReadAsSpreadsheetsAndOtherSystemsSaveIt(t *testing.T) {
	const plain = "name,password,expires,packages,streams,suspended,external_id\nZoë,pä\"ss,2030-01-31,\"basic,sport\",2,no,007\nbob,0123,,basic,,yes,8\n"
	const german = "Benutzername;Passwort;Gültig bis;Pakete;Streams;Gesperrt;Kundennummer\r\nZoë;\"pä\"\"ss\";31.01.2030;Basic, Sport;2,0;FALSCH;007\r\nbob;0123;;basic;;WAHR;8\r\n"
	const want = exportHeader + "bob,8,basic,,,,,yes,,,\r\nZoë,007,\"basic,sport\",2030-01-31T23:59:59Z,2,,,no,,,\r\n"
	for kind, file := range map[string]string{
		"plain": plain, "mark": bom.Mark + german, "UTF-16 with tabs": wide(strings.ReplaceAll(german, ";", "\t")), "Mac": strings.ReplaceAll(plain, "\n", "\r"),
		"Windows-1252":      strings.NewReplacer("ë", "\xeb", "ä", "\xe4", "ü", "\xfc").Replace(german),
		"titles":            "sep=;\nCustomers, by name;;;\n\"Name\n;;;\n" + german + ";;;;;;\n\n",
		"joined":            strings.Replace(plain, "bob", strings.Split(plain, "\n")[0]+"\nbob", 1),
		"spaces and commas": "name, password, expires, packages, streams, suspended, external id,,\n Zoë , pä\"ss, \"Jan 31, 2030\", sport|basic, 2E+00, , =\"007\",,\nbob, =\"0123\", never, basic, unlimited, x, 8,,",
		"Xtream Codes": "id,member_id,name,username,password,exp_date,admin_enabled,enabled,bouquet,max_connections\n" +
			"007,1,Zoë Smith,Zoë,\"pä\"\"ss\",1896134399,1,1,\"[\"\"sport\"\",\"\"basic\"\"]\",2\n8,1,Bob,bob,0123,NULL,0,1,[basic],0\n",
	} {
		r := start(t)
		r.addPackages("basic", "sport")
		got, err := r.load(file)
		if err != nil || got.Added != 2 || got.Passwords != "" || r.export() != want || !r.logsIn("zoë", `pä"ss`) || !r.logsIn("bob", "0123") {
			t.Errorf("%s: %+v, %v\n%s", kind, got, err, r.export())
		}
		if warned := fmt.Sprint(got.Warnings); strings.Contains(warned, "1252") != (kind == "Windows-1252") || strings.Contains(warned, "member_id, name") != (kind == "Xtream Codes") {
			t.Errorf("%s: %s", kind, warned)
		}
		if again, err := r.load(file); err != nil || again.Unchanged != 2 {
			t.Errorf("%s again: %+v, %v", kind, again, err)
		}
	}
}

// No guess changes a password, however late its accent comes, and whatever language the other cells suggest.
func TestAPasswordInWindows1252StaysWhatItWas(t *testing.T) {
	r := start(t)
	file := "name,password,note\n"
	for i := range 500 {
		file += fmt.Sprintf("user%d,password%d,\n", i, i)
	}
	got, err := r.load(file + "ann,\xe4\xf6\xfc\xdf\xe4\xf6\xfc\xdf,\nbob,schön-in-utf8,\n")
	if err != nil || !r.logsIn("bob", "schön-in-utf8") || !r.logsIn("ann", "äöüßäöüß") || !strings.Contains(fmt.Sprint(got.Warnings), "Windows-1252") {
		t.Errorf("%v, %v", got.Warnings, err)
	}
}

func TestDatesAreReadOrRefused(t *testing.T) {
	const day, six = "2030-02-01T23:59:59Z", "2030-02-01T18:00:00Z"
	for _, c := range []struct {
		cell, other string // the other row may tell the order
		o           ImportOptions
		want        string
	}{
		{cell: "2030/2/1", want: day}, {cell: "20300201", want: day}, {cell: "1.2.30", want: day}, {cell: "1. 2. 2030", want: day}, {cell: "01-Feb-30", want: day},
		{cell: "Friday, February 1st, 2030", want: day}, {cell: "1 Feb 2030", want: day}, {cell: "47515", want: day}, {cell: "47515,75", want: six},
		{cell: "2030-02-01 18:00", want: six}, {cell: "2030-02-01T18:00:00.000", want: six}, {cell: "2030-02-01 13:00:00-05", want: six},
		{cell: "Fri, 01 Feb 2030 18:00:00 GMT", want: six}, {cell: "1896199200000", want: six}, {cell: "1896199200.0", want: six},
		{cell: "2030-02-01 19:00", o: ImportOptions{TimeZone: "Europe/Berlin"}, want: six}, {cell: "2030-02-01 18:00 UTC", o: ImportOptions{TimeZone: "Asia/Tokyo"}, want: six},
		{cell: "01/02/2030", other: "13/02/2030", want: day}, {cell: "2/1/30 6:00 PM", other: "2/13/30", want: six}, {cell: "02.01.2030", other: "02.13.2030", want: day},
		{cell: "02/01/2030", o: ImportOptions{DateOrder: "mdy"}, want: day}, {cell: "2/2/2030 12:00 AM", want: "2030-02-02T00:00:00Z"},
		{cell: "01/02/2030", want: "line 2: expires: 01/02/2030 is ambiguous"}, {cell: "13/01/2030", other: "01/13/2030", want: "line 2 has the day first, and line 3 the month"},
		{cell: "13/01/2030", o: ImportOptions{DateOrder: "mdy"}, want: "no such date"}, {cell: "2030-02-30", want: "no such date"}, {cell: "30-02-01", want: "four digits"},
		{cell: "1.8962E+09", want: "a spreadsheet has changed it"}, {cell: "30", want: "not a date"}, {cell: "2030-02-01 18:00 CET", want: "not a date"},
		{cell: "2030-02-01", want: day}, {cell: "2030-02-01", o: ImportOptions{TimeZone: "Asia/Tokyo"}, want: "2030-02-01T14:59:59Z"},
		{cell: "1969-12-31", want: "after 1970"},
	} {
		r := start(t)
		_, err := r.load(fmt.Sprintf("name,expires\nann,%q\nbob,%s\n", c.cell, c.other), c.o)
		if got := fmt.Sprint(err, strings.Split(r.export(), "bob")[0]); !strings.Contains(got, c.want) {
			t.Errorf("%s: %s; want %s", c.cell, got, c.want)
		}
	}
}

// The operator learns each line and its cause, the good lines are not stored, and no password is quoted.
func TestAFileWithAMistakeIsRefusedWhole(t *testing.T) {
	r := start(t)
	r.put("0042", `{"external_id": "0017", "password": "0099"}`)
	before := r.export()
	const good = "Customers\n\nname,password,packages,streams,status,id,note\nann,hunter2,all,1,active,1,\"two\nlines\"\n"
	for line, want := range map[string]string{
		"ANN,hunter2,all,1,active,2,":                             "line 4 has the same name",
		"bob,hunter2,all,1,active,1,":                             "line 4 has the same ID",
		"bob,hunter2,all,1,active,0017,":                          "subscriber 0042 has this ID",
		",hunter2,all,1,active,2,":                                "name: must have",
		"bob,all,hunter2,1,active,2,":                             "packages: name 1 in the list is no package",
		"bob,1,all,hunter2,active,2,":                             "streams: it is not a whole number",
		"bob,hunter2,all,1.5,active,2,":                           "streams: it is not a whole number",
		"bob,hunter2,all,1,1,2,":                                  "status: it is neither active nor suspended",
		"bob,hunter2,all,1,active,2,a,b":                          "it has 8 cells",
		"bob,hunter2,al":                                          "it has 3 cells",
		"bob,hunter2,all,1,active,2,\"open\ncy,x,all,1,,3,":       "does not end with one",
		"bob,1.23457E+11,all,1,active,2,":                         "password: a spreadsheet has taken it for a number",
		"bob,hunter2,all,1,active,2.0,":                           "id: a spreadsheet has taken it for a number",
		"123456789012345000,hunter2,all,1,active,2,":              "name: a spreadsheet has replaced all but 15 digits",
		"42,hunter2,all,1,active,2,":                              "name: weir has this number with zeros in front",
		"0042,hunter2,all,1,active,17,":                           "id: weir has this number with zeros in front",
		"bob,$2y$10$hunter2hunter2hunter2hunter2,all,1,,2,":       "it is a hash",
		"0042,99,all,1,active,0017,":                              "password: weir has this number with zeros in front",
		"bob,hunter2,all,1,Expired,2,":                            "status: it says expired, and there is no date",
		"bob,********,all,1,active,2,":                            "it is masked",
		"Total,,,2,,,":                                            "a total or a remark",
		"Exported on 1 February,,,,,,":                            "a total or a remark",
		"b\xef\xbf\xbdb,hunter2,all,1,active,2,":                  "name: must have",
		"bob,hunter2,all,1,active,2," + strings.Repeat("x", 1001): "note: must be text",
	} {
		_, err := r.load(good + line + "\n")
		if fields := api.FieldsOf(err); len(fields) != 1 || fields[0].Field != "line 6" || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%.50s: %v; want %s", line, err, want)
		}
	}
	for file, want := range map[string]string{"": "no header", "ann,hunter2\n": "no header", "PK\x03\x04\x00\x00\x01": "not text", "name,Note,note\n": "two columns",
		"name,password_hash\n": "not clear", "name,Subscription expired on\n": "not clear", "name,streams\n" + strings.Repeat("ann,x\n", 100): "(in 99 lines)"} {
		if _, err := r.load(file); web.ReasonOf(err) != "bad_csv" || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%.50q: %v; want %s", file, err, want)
		}
	}
	if got, err := r.load(good, ImportOptions{DryRun: true}); err != nil || got.Added != 1 || r.export() != before {
		t.Errorf("%+v, %v\n%s", got, err, r.export())
	}
}

func TestAMistakeOfManyLinesIsListedOnceWithItsPackage(t *testing.T) {
	r := start(t)
	same, different := "name,password,packages\n", "name,packages\n"
	for i := range 500 {
		same += fmt.Sprintf("user%d,hunter2,sport\n", i)
		different += fmt.Sprintf("user%d,sport%[1]d\n", i)
	}
	_, err := r.load(same + "last,all,hunter2\n")
	fields := api.FieldsOf(err)
	if len(fields) != 2 || fields[0].Error() != `line 2: packages: "sport" is no package: add it first, or choose among all (in 500 lines)` || strings.Contains(err.Error(), "hunter2") {
		t.Errorf("got %v", err)
	}
	_, err = r.load(different)
	if len(api.FieldsOf(err)) != maxProblems || !strings.Contains(err.Error(), `"sport7" is no`) || !strings.HasSuffix(err.Error(), "and more") {
		t.Errorf("got %v", err)
	}
}

func TestAnImportGeneratesMissingPasswordsAndKeepsWhatTheFileLacks(t *testing.T) {
	r := start(t)
	r.put("ann", `{"password": "hunter2", "streams": 2, "expires": "2030-01-01"}`)
	got, err := r.load("name,password,expires,quality,max_bitrate\nann,,never,720p,\"2,5 Mbit/s\"\n=bob,,,,\n")
	check(t, err)
	rows, err := csv.NewReader(strings.NewReader(got.Passwords)).ReadAll()
	bob, _ := r.Accounts.Get(t.Context(), "=bob")
	if err != nil || len(rows) != 2 || rows[1][0] != "'=bob" || !r.logsIn("=bob", rows[1][1]) || rows[1][2] != bob.Link || got.Updated != 1 || got.Generated != 1 {
		t.Errorf("%+v, %v", got, err)
	}
	if !r.logsIn("ann", "hunter2") || !strings.Contains(r.export(), "\nann,,all,,2,720,2500000,no,") {
		t.Error(r.export())
	}
}

// roundTrip stores a text in each field that takes it. Its export has no formula, and gives the same values again.
func roundTrip(t *testing.T, text string) {
	r, other := start(t), start(t)
	quoted, _ := json.Marshal(text)
	for name, body := range map[string]string{text: `{"password": "hunter2"}`, "id": `{"external_id": ` + string(quoted) + `}`, "note": `{"note": ` + string(quoted) + `}`} {
		_, _ = r.try(name, body) // not each field allows each text
	}
	file := r.export()
	rows, err := csv.NewReader(strings.NewReader(file)).ReadAll()
	check(t, err)
	withSemicolons := strings.FieldsFunc(strings.ReplaceAll(file, `"`, ""), func(c rune) bool { return strings.ContainsRune(";\t\r\n", c) })
	for _, cell := range slices.Concat(append(rows, withSemicolons)...) {
		if cell != "" && strings.ContainsAny(cell[:1], "=+-@\t\r") {
			t.Errorf("%q is a formula", cell)
		}
	}
	same, err := r.load(file)
	if err != nil || same.Unchanged != len(rows)-1 || text != "hunter2" && strings.Contains(file, ",hunter2,") {
		t.Errorf("%q: %+v, %v", file, same, err)
	}
	if _, err := other.load(file); err != nil || other.export() != file {
		t.Errorf("%q: %v\n%q", file, err, other.export())
	}
}

func FuzzAnExportHasNoFormulasAndImportsUnchanged(f *testing.F) {
	for _, text := range []string{"=1+1", "+49123", "-x", "@SUM(A1)", "'=x", "''", "'tis", `="007"`, "007", "1.5E+10", "12.0", "NULL", "1234567890123450000", "a,b;\"c\"", "x\r\n=y",
		"\t=x", "a;=1+1;", "a;'=b", "=a;\"@b", "Total", "Zoë", "name", "x\n\uFEFFy"} {
		f.Add(text)
	}
	f.Fuzz(roundTrip)
}

func FuzzImport(f *testing.F) {
	f.Add("Title\nname;password;expires;packages;streams;status\nann;\"a\"\"b\";1/13/30 6:00 PM +01;[all];2,0;active\n")
	f.Add(wide("name\tmax_bitrate\tquality\n=\"007\"\t3M\t720p\r\n"))
	r := start(f)
	f.Fuzz(func(t *testing.T, file string) {
		if _, err := r.Bulk.Import(t.Context(), []byte(file), ImportOptions{DryRun: true}); err != nil && (web.ReasonOf(err) != "bad_csv" || api.FieldsOf(err)[0].Field == "line 0") {
			t.Fatal(err)
		}
	})
}

func TestALargeExportComesInPartsThatJoin(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	r, file := start(t), []byte("name,note\n")
	for i := range 5000 {
		file = fmt.Appendf(file, "c%d,%01000d\n", i, 1)
	}
	_, err := r.load(string(file))
	first, _ := r.Bulk.Export(t.Context(), "")
	if again, err2 := r.load(r.export()); err != nil || err2 != nil || first.Next == "" || again.Unchanged != 5000 {
		t.Errorf("%v, %v, %q, %+v", err, err2, first.Next, again)
	}
}

// A countingStore counts the reads of single subscribers.
type countingStore struct {
	records.Store
	gets atomic.Int64
}

func (s *countingStore) Get(ctx context.Context, kind, key string) (records.Record, error) {
	if kind == subscriberKind {
		s.gets.Add(1)
	}
	return s.Store.Get(ctx, kind, key)
}

// Only a name that was used before has a record that an import must know, also after a restart.
func TestAnImportLooksUpOnlyNamesThatWereUsed(t *testing.T) {
	store := &countingStore{Store: newStore(t, "")}
	r := start(t, on(store))
	former := r.put("c0", `{"password": "hunter2"}`)
	_, err := r.Accounts.Remove(t.Context(), "c0", "")
	check(t, err)
	file := []byte("name,password\n")
	for i := range 50 {
		file = fmt.Appendf(file, "c%d,hunter2\n", i)
	}
	r = start(t, on(store))
	store.gets.Store(0)
	result, err := r.Bulk.Import(t.Context(), file, ImportOptions{})
	check(t, err)
	if gets := store.gets.Load(); result.Added != 50 || gets > 2 || r.put("c0", "{}").Link == former.Link {
		t.Errorf("%d are added by %d reads, or a dead link has returned", result.Added, gets)
	}
}
