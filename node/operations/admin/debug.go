package admin

import (
	"net/http"
	"net/http/pprof"
	"os"
	"slices"
	"strings"
)

// debugRoutes returns the pages below /debug/.
func (a *Server) debugRoutes() []Route {
	routes := []Route{
		{"debug", a.index},
		{"debug/config", a.config},
		{"pprof", byHandler(http.HandlerFunc(pprof.Index))},
		{"pprof/cmdline", commandLine},
		{"pprof/profile", byHandler(http.HandlerFunc(pprof.Profile))},
		{"pprof/symbol", byHandler(http.HandlerFunc(pprof.Symbol))},
		{"pprof/trace", byHandler(http.HandlerFunc(pprof.Trace))},
	}
	for name, f := range a.o.Debug {
		routes = append(routes, Route{"debug/" + name, byHandler(negotiated(htmlPages()[name], f))})
	}
	return routes
}

func (a *Server) index(*http.Request) (int, any, error) { return http.StatusOK, a.paths(), nil }

// paths lists what can be read.
func (a *Server) paths() document {
	lines := slices.DeleteFunc(readablePaths(a.routes), func(path string) bool {
		return strings.HasPrefix(path, "/page/") || strings.HasPrefix(path, "/debug/pprof/")
	})
	lines = append(lines, "/debug/pprof/", "/-/reload (POST, admin token)")
	slices.Sort(lines)
	return plainText(strings.Join(lines, "\n") + "\n")
}

func (a *Server) config(*http.Request) (int, any, error) {
	return http.StatusOK, document{contentType: "application/yaml; charset=utf-8", text: a.o.Config()}, nil
}

// commandLine responds as [pprof.Cmdline] does.
func commandLine(*http.Request) (int, any, error) {
	return http.StatusOK, plainText(strings.Join(os.Args, "\x00")), nil
}
