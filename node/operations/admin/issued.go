package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/internal/base/abridge"
	"weir/internal/protocol/api"
)

const (
	issuedTimeout = 10 * time.Second
	namedInText   = 10 // of each kind
)

// withIssued returns routes whose responses list what an operator has made, if they end that operator's credential.
func (a *Server) withIssued(routes []Route) []Route {
	return wrapped(routes, func(op *api.Operation, call Call) Call {
		if op.ID != "changeOperator" && op.ID != "removeOperator" {
			return call
		}
		return func(r *http.Request) (int, any, error) {
			status, response, err := call(r)
			if err != nil {
				return 0, nil, err
			}
			o, err := responseAs[api.Operator](response)
			if err == nil && o.Issued != nil {
				o.Issued = new(a.issuedBy(r.Context(), o.Name))
			}
			if o.Issued != nil && a.o.Linking == nil {
				o.Issued.Text = strings.TrimSpace(o.Issued.Text + " Only edges know their links: search for " + o.Name + " under Links there.")
			}
			return status, o, err
		}
	})
}

// responseAs returns the response of a call, which may be an origin's JSON, as its type.
func responseAs[T any](response any) (v T, _ error) {
	text, err := json.Marshal(response)
	if err != nil {
		return v, err
	}
	err = json.Unmarshal(text, &v)
	return v, err
}

// issuedBy returns what the operator or the token of a name has made, as far as this node and its origins know.
func (a *Server) issuedBy(ctx context.Context, name string) api.Issued {
	ctx, cancel := context.WithTimeout(ctx, issuedTimeout)
	defer cancel()
	out := api.Issued{By: name}
	read := func(id, query string, response any) {
		err := a.read(ctx, id, query, response)
		if e, ok := errors.AsType[*api.Error](err); err != nil && (!ok || e.Reason != "no_such_path") {
			out.Missing = append(out.Missing, api.Lookup(id).Path()+": "+abridge.Text(err.Error(), 200))
		}
	}
	var links api.Links
	read("listLinks", url.Values{"q": {name}, "limit": {strconv.Itoa(maxRows)}}.Encode(), &links)
	links.Links = slices.DeleteFunc(links.Links, func(l api.Link) bool { return l.By != name || l.Revoked })
	out.Links, out.LinkCount = links.Links[:min(len(links.Links), usualRows)], len(links.Links)
	out.Missing = append(out.Missing, links.Missing...)

	var keys api.Publishers
	read("listPublishers", "", &keys)
	for _, p := range keys.Publishers {
		if isMaker(p.MadeBy, name) {
			out.Publishers = append(out.Publishers, p.Name)
		}
	}
	var accounts api.OperatorList
	read("listOperators", "", &accounts)
	for _, o := range accounts.Operators {
		if o.Name != name && (isMaker(o.MadeBy, name) || isMaker(o.PasswordBy, name)) {
			out.Operators = append(out.Operators, o.Name)
		}
	}
	var members api.Membership
	read("getMembership", "", &members)
	for _, m := range members.Machines {
		if isMaker(m.InvitedBy, name) {
			out.Machines = append(out.Machines, m.Name)
		}
	}
	out.Text = textOfIssued(&out)
	return out
}

// read requests a list from the node itself, or else from its origin. The response stays as it is if there is neither.
func (a *Server) read(ctx context.Context, id, query string, response any) error {
	f := api.Forwarded{Method: http.MethodGet, Target: api.Lookup(id).Path() + "?" + query}
	if i := slices.IndexFunc(a.routes, func(r Route) bool { return r.id == id }); i >= 0 {
		c, err := api.New(api.Options{URL: "http://localhost", Transport: within{a, apiHandler(a.routes[i:i+1], nil, a.log)}})
		if err == nil {
			_, err = c.Forward(ctx, f, response)
		}
		return err
	}
	if a.origins == nil || len(a.origins.config().URLs) == 0 {
		return nil
	}
	f.Header = caller{Caller: api.Caller{Name: api.PartEdge, ReadOnly: true}}.header()
	return originAccounts{a.origins}.send(ctx, f, response)
}

// isMaker reports whether a [caller.label] has a name, as that of the caller or of the edge's token.
func isMaker(label, name string) bool {
	words := strings.Fields(strings.TrimPrefix(label, api.TokenLabel))
	return len(words) > 0 && (words[0] == name || words[len(words)-1] == name)
}

// textOfIssued names no viewer, since it goes into the log and into alerts.
func textOfIssued(x *api.Issued) string {
	var ids, parts []string
	for _, l := range x.Links {
		ids = append(ids, l.ID)
	}
	add := func(kind string, names []string, total int) {
		list := abridge.AndMore(strings.Join(names[:min(len(names), namedInText)], ", "), total-namedInText)
		if total > 0 {
			parts = append(parts, kind+" "+list)
		}
	}
	add("links", ids, x.LinkCount)
	add("stream keys", x.Publishers, len(x.Publishers))
	add("operators", x.Operators, len(x.Operators))
	add("machines", x.Machines, len(x.Machines))
	text := ""
	if len(parts) > 0 {
		text = fmt.Sprintf("What %s has issued still works: %s. End those that you do not trust. ", x.By, strings.Join(parts, "; "))
	}
	if len(x.Missing) > 0 {
		text += fmt.Sprintf("Not all that %s has issued could be listed (%s).", x.By, x.Missing[0])
	}
	return strings.TrimSpace(text)
}
