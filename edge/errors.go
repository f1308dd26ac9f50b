package edge

import (
	"errors"
	"net/http"

	"weir/edge/internal/exchange"
	"weir/edge/internal/request"
	"weir/internal/transport/web"
)

var errNoRoute = &web.Error{Status: http.StatusNotFound, Reason: exchange.ReasonNoRoute,
	Err: errors.New("no route of this edge has this host and path (routes)")}

// errNotStored answers only-if-cached if nothing suitable is cached: "SHOULD either respond using a
// stored response [...] or respond with a 504" (RFC 9111 section 5.2.1.7).
var errNotStored = &web.Error{Status: http.StatusGatewayTimeout, Reason: request.ReasonNotStored,
	Err: errors.New("only-if-cached was requested, and no suitable response is cached")}
