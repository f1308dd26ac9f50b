package main

import (
	"strings"

	"weir/internal/protocol/api"
	"weir/internal/protocol/viewerapi"
)

const viewerIntroduction = `Every edge of weir serves this API to viewers' apps. A subscriber's link, such as /s/CODE, or a token as /t/TOKEN stands before each path, also before the paths in responses. An edge that is open to all needs neither, and nor does an operation whose x-callers is anyone.

Times are Unix seconds and durations are seconds, unless a field says otherwise. Within v1, fields may be added but never change their meaning.`

const viewerPageIntroduction = `# Reference of the viewers' API

This page lists every operation and field of the API for viewers' apps. [The viewers' API](viewer-api.md) has the conventions. The page is generated from the same source as the OpenAPI document, which every edge serves at ` + "`" + viewerapi.Root + "openapi.json`.\n"

// describeViewerAPI returns the OpenAPI document of the viewers' API, and its page of the manual.
func describeViewerAPI() (openAPI []byte, _ *page, _ error) {
	s, err := newSchemas("internal/protocol/viewerapi")
	if err != nil {
		return nil, nil, err
	}
	d, err := describe(s, viewerapi.Sections(), func(_ api.Section, op api.Operation) object {
		if op.Allow == api.Anyone {
			return object{"x-callers": "anyone"}
		}
		return object{"x-callers": "viewer"}
	})
	if err != nil {
		return nil, nil, err
	}
	base := object{"default": "https://tv.example.com", "description": "The address of the service, and after it the viewer's /s/CODE or /t/TOKEN."}
	server := object{"url": "{base}", "variables": object{"base": base}}
	failure := object{"description": "The request failed. The text begins with a reason and a colon, as in no_such_title:.", "content": d.content(api.Media("text/plain"))}
	openAPI, err = d.encode("weir for viewers", viewerIntroduction, server, object{"responses": object{"Error": failure}})
	return openAPI, viewerPage(d), err
}

func viewerPage(d *document) *page {
	p := new(page)
	p.WriteString(viewerPageIntroduction)
	for _, section := range d.sections {
		p.printf("\n## Operations: %s\n\n%s\n", section.Name, markdown(section.Description))
		p.WriteString("\n| request | effect | body | response |\n|---|---|---|---|\n")
		for _, op := range section.Operations {
			p.printf("| `%s` | %s |\n", op.Route, strings.Join(d.cells(op), " | "))
		}
	}
	p.types(d)
	return p
}
