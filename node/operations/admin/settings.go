package admin

import (
	"encoding/json"
	"maps"
	"net/http"
	"slices"

	"weir/internal/protocol/api"
	"weir/node/control/settings"
)

// SettingsRoutes returns the API about the service's settings.
func SettingsRoutes(e *settings.Editor) []Route {
	return []Route{
		{"listSettings", func(r *http.Request) (int, any, error) {
			all, err := e.List(r.Context())
			return http.StatusOK, all, err
		}},
		{"changeSettings", func(r *http.Request) (int, any, error) {
			var asked api.SettingsRequest
			if err := api.ReadBody(r, &asked); err != nil {
				return 0, nil, err
			}
			asked.Confirmed = api.IsConfirmed(r)
			all, err := e.Change(r.Context(), asked)
			return http.StatusOK, all, err
		}},
		{"exportSettings", func(r *http.Request) (int, any, error) {
			q, err := strictQuery(r, "for")
			if err != nil {
				return 0, nil, err
			}
			text, err := e.Export(r.Context(), q.Get("for"))
			return http.StatusOK, text, err
		}},
	}
}

// keysOfSettings returns the keys that a request has changed. Their values may hold passwords.
func keysOfSettings(body []byte, response api.ServiceSettings) []string {
	var asked api.SettingsRequest
	if response.Settings == nil || json.Unmarshal(body, &asked) != nil { // a refused key may be a pasted value
		return nil
	}
	return append(slices.Sorted(maps.Keys(asked.Set)), asked.Unset...)
}
