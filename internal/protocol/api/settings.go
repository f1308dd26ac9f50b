package api

import (
	"context"
	"net/http"
	"net/url"
)

// SettingsPath has the settings of the service.
const SettingsPath = "/api/v1/settings"

// The values of [Setting.Source], beside [ByDefault] and [ByFile].
const (
	ByInheritance = "inherited"
	BySettings    = "settings"
	ByFlag        = "flag"
)

// A Setting is a config key that can be set for all nodes of the service.
type Setting struct {
	Key   string `json:"key"`   // As in the config file of an origin or an edge.
	Group string `json:"group"` // The heading that it is shown under.
	Title string `json:"title"` // Its name for people.
	Help  string `json:"help"`  // What it does.

	Type   string         `json:"type" enum:"boolean,integer,string,duration,size,object"` // Of its value, or of the items of a list.
	List   bool           `json:"list,omitempty"`                                          // Its value is a list.
	Enum   []string       `json:"enum,omitempty"`                                          // The words that are allowed.
	Fields []SettingField `json:"fields,omitempty"`                                        // Those of an object.

	Value   any `json:"value"`   // What the responding node goes by. Secrets are masked.
	Default any `json:"default"` // What it would go by without the service's settings.
	// Where the value comes from. An inherited one is that of the service's first machine.
	Source   string `json:"source" enum:"default,inherited,settings,file,flag"`
	Where    string `json:"where,omitempty"`   // The file with its line, or the flag.
	ReadOnly bool   `json:"read_only"`         // The node's file or a flag has the key, and wins.
	Stored   bool   `json:"stored,omitempty"`  // The service has a value for it, which can be unset.
	Caution  string `json:"caution,omitempty"` // What an operator should know before a change.
	Problem  string `json:"problem,omitempty"` // Why this node cannot use the stored value.
}

// A SettingField is a field of a setting whose values are objects.
type SettingField struct {
	Name string `json:"name"`           // Its key.
	Type string `json:"type"`           // As that of a setting.
	List bool   `json:"list,omitempty"` // True if it has a list of that type.
}

// ServiceSettings are all settings of the service.
type ServiceSettings struct {
	Settings []Setting `json:"settings"`           // In the order in which to show them.
	Version  string    `json:"version"`            // It differs after each change.
	Warnings []string  `json:"warnings,omitempty"` // Why settings are not in effect, or would not outlast a restart.
}

// A SettingsRequest changes some settings: all of them, or none.
type SettingsRequest struct {
	// Values by their keys, as JSON of their type or as text. A blank one unsets its key. An item that is masked as the list
	// shows it keeps its secret.
	Set     map[string]any `json:"set,omitempty"`
	Unset   []string       `json:"unset,omitempty"`   // The keys that get their defaults back.
	Version string         `json:"version,omitempty"` // With an outdated one, the request gets 409 changed.

	Confirmed bool `json:"-"` // as [IsConfirmed]
}

// A SettingsExport has the settings that are not defaults.
type SettingsExport struct {
	YAML string `json:"yaml"` // A config file. It has the secrets of EPG sources, CDNs and alerts.
}

// ServiceSettings returns the settings of the service.
func (c *Client) ServiceSettings(ctx context.Context) (a ServiceSettings, err error) {
	_, err = c.request(ctx, http.MethodGet, SettingsPath, nil, &a)
	return a, err
}

// ChangeSettings changes some of them, and returns all.
func (c *Client) ChangeSettings(ctx context.Context, r SettingsRequest) (a ServiceSettings, err error) {
	_, err = c.request(ctx, http.MethodPatch, SettingsPath, r, &a)
	return a, err
}

// ExportSettings returns them as a config file for serve, an origin or an edge; "": for serve.
func (c *Client) ExportSettings(ctx context.Context, kind string) (a SettingsExport, err error) {
	_, err = c.request(ctx, http.MethodGet, SettingsPath+"/export?for="+url.QueryEscape(kind), nil, &a)
	return a, err
}

func settingsOperations() []Operation {
	return []Operation{
		{ID: "listSettings", Route: "GET " + SettingsPath, Summary: "List the service's settings",
			Allow: Private, Redact: URLPaths, Audit: Silent, Forward: AfterSync,
			Responses: ok(ServiceSettings{})},
		{ID: "changeSettings", Route: "PATCH " + SettingsPath, Summary: "Change the service's settings",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: AfterSync,
			Query: confirming(), Body: SettingsRequest{}, Responses: ok(ServiceSettings{}),
			Description: "The fields of an error are keys of settings. A key that is read-only can be set only to the value that it has."},
		{ID: "exportSettings", Route: "GET " + SettingsPath + "/export", Summary: "Export the service's settings as YAML",
			Allow: Operators, Redact: Nothing, Audit: Silent, Forward: AfterSync,
			Query: []Parameter{optional("for", "", "The kind of config file: serve, which is the default, origin or edge.")}, Responses: ok(SettingsExport{})},
	}
}
