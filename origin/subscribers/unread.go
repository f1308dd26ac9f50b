package subscribers

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// No list knows each heading of an expiry, nor each word for "suspended". So a column that is not read refuses its file,
// unless its heading or its values show that it has neither, or the operator says so.

// harmlessHeadings are those of columns that say nothing about access, as folded by foldHeading.
var harmlessHeadings = strings.Fields(`
	firstname lastname surname givenname familyname middlename fullname realname displayname nickname customer customername client clientname
	contact contactname title salutation gender company companyname organization organisation owner reseller resellernotes createdby memberid
	mail emailaddress phone phonenumber telephone tel mobile mobilephone mobilenumber cell fax whatsapp telegram
	address address1 address2 addressline1 addressline2 street city town zip zipcode postcode postalcode region province county country countrycode
	language locale timezone currency price amount vat vatid vatnumber taxid paymentmethod ip ipaddress lastip mac macaddress isp useragent website
	created createdat createdon datecreated creationdate registered registeredat registrationdate signup signupdate joined membersince
	updated updatedat modified lastlogin lastseen birthday birthdate dateofbirth online newsletter istrial isrestreamer
	vorname nachname anrede firma telefon handy adresse straße strasse plz ort stadt land sprache geburtsdatum
	nombre apellido apellidos correo correoelectrónico teléfono telefono móvil dirección direccion ciudad país pais idioma empresa
	nom prénom prenom courriel téléphone ville pays langue société
	nome sobrenome cognome telefone celular endereço indirizzo cidade città paese cpf cep
	fname lname nicename fio description domain product productname productservice productid orderid stbtype serialnumber remark remarks
	trial allowedips allowedua ismag ise2 isstalker isisplock lastconnection
	start startdate startedat datestart createddate dateadded added dateregistered regdate joindate datejoined lastactive lastactivity
	cycle interval quantity firstpaymentamount total ordertotal recurringamount paymentmethodtitle postcodezip stateregion stateprovince
	emailadresse telefonnummer mobil mobilnummer handynummer hausnummer postleitzahl bundesland erstellt erstelltam angelegt angelegtam registriertam kundeseit
	creado fechadecreación fechadecreacion fechadealta fechaderegistro códigopostal provincia
	datedecréation crééle datedinscription portable codepostal criadoem datadecriação datadecadastro cadastro datadicreazione creatoil cellulare cap
	voornaam achternaam telefoon telefoonnummer adres woonplaats aangemaakt imię nazwisko miasto datautworzenia datarejestracji
	ad adı soyad adsoyad eposta şehir kayıttarihi oluşturmatarihi
	имя фамилия фио телефон почта адрес город создан датасоздания датарегистрации الاسم الهاتف العنوان 姓名 电话 手机 邮箱 地址 创建时间 注册时间`)

// owners are the words by which exports say whose a field is, as in billing_phone.
var owners = regexp.MustCompile(`^(?:billing|shipping|customer|client|user|card)`)

// contact matches a mail address, a URL, an IPv4 address, and a phone number with its country.
var contact = regexp.MustCompile(`^(?:[^@\s]+@[^@\s]+\.\pL+|https?://\S+|\d{1,3}(?:\.\d{1,3}){3}|'?\+\d[\d ()-]{7,})$`)

// maxStates is more than any system has.
const maxStates = 30

// An unreadColumn is what the values of such a column have shown.
type unreadColumn struct {
	column   int
	harmless bool            // by its heading, so only a state that weir knows tells against it
	words    map[string]bool // its different values, as long as they are few enough for states
	// telling says that a value has a digit, as each date has, or is a state that weir knows.
	telling bool
}

// isHarmless reports whether a folded heading is that of a column which can neither end nor suspend a subscription.
func isHarmless(folded string) bool {
	if folded == "account" || folded == "subscriber" { // beside a column of names they may have anything
		return false
	}
	for field, names := range headings {
		if field != fieldExpires && !isState(field) && slices.Contains(names, folded) {
			return true
		}
	}
	if own := owners.ReplaceAllString(folded, ""); own != folded && isHarmless(own) {
		return true
	}
	return slices.Contains(harmlessHeadings, folded)
}

// isRegion reports whether a folded heading such as State is a part of an address, by the columns beside it.
func (s *sheet) isRegion(folded string) bool {
	prefix, ok := strings.CutSuffix(folded, "state")
	return ok && slices.ContainsFunc(s.header, func(heading string) bool { return foldHeading(heading) == prefix+"city" })
}

// note takes in one of the column's cells.
func (c *unreadColumn) note(cell string) {
	if c.telling || cell == "" || isNull(cell) || strings.HasPrefix(cell, "0000-00-00") {
		return
	}
	c.telling = isClosingState(cell)
	if c.harmless || contact.MatchString(cell) {
		return
	}
	c.telling = c.telling || strings.ContainsFunc(cell, unicode.IsNumber)
	if len(c.words) <= maxStates {
		c.words[strings.ToLower(cell)] = true
	}
}

// isClosingState reports whether a cell is a word by which a subscriber may not watch.
func isClosingState(cell string) bool {
	suspends, _ := readSuspended(fieldStatus, cell) // another word does not
	return suspends || strings.EqualFold(cell, "expired")
}

// mayDecide reports whether the column's values may be dates, numbers of days, states or flags.
func (c *unreadColumn) mayDecide() bool {
	return c.telling || len(c.words) > 0 && len(c.words) <= maxStates
}

// checkUnread refuses a sheet whose unread columns may say who can watch. They have noted all rows.
func (s *sheet) checkUnread() error {
	var labels []string
	for _, c := range s.unread {
		if c.mayDecide() {
			labels = append(labels, s.label(c.column))
		}
	}
	if len(labels) == 0 {
		return nil
	}
	return lineError{s.skipped + 1, fmt.Sprintf("these columns are not read, and may say when a subscription ends or that it is suspended: %s. "+
		"If one does, name it expires or status. Have the others ignored (--ignore-columns %q)", strings.Join(labels, ", "), strings.Join(labels, ","))}
}

// label returns what names a column in a list with commas: its heading, or else its number.
func (s *sheet) label(column int) string {
	label := strings.TrimSpace(strings.ReplaceAll(shortHeading(s.header[column]), ",", " "))
	if foldLabel(label) == "" {
		return strconv.Itoa(column + 1)
	}
	return label
}

// foldLabel is foldHeading with the remark, which may be all that tells two columns apart.
func foldLabel(text string) string { return foldHeading(strings.ReplaceAll(text, "(", "")) }

// ignores reports whether the operator has named a column as one that does not count.
func (s *sheet) ignores(column int) bool {
	return len(s.ignored) > 0 && (s.ignored[foldLabel(s.label(column))] || s.ignored[strconv.Itoa(column+1)])
}
