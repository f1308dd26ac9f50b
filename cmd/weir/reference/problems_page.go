package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"strings"
)

const problemsIntroduction = `# Problem codes

Each problem of a node or of the service has a code, a subject and a text. The code is its kind. The subject is the channel, machine, source or other thing that it concerns, and is absent if that is the node or the channel which has the problem. Releases add codes and rename none, but may reword any text, so let your scripts use codes and subjects.

| where | texts | with codes and subjects |
|---|---|---|
| ` + "`weir status --json`, and a channel in the API | `problems` | `problem_details`" + ` |
| ` + "`/-/ready`, a machine of `/api/v1/machines`, and `/api/v1/cluster` | `warnings` | `problems`" + ` |
| ` + "a source of channels or of the EPG in the API | `problem` | `problem_code`" + ` |

Problems with the same code and subject share a line in ` + "`weir status`" + `, on the operator's page and in an alert. That line has the text of the first node or channel, and the others may differ in figures and errors. An alert is not repeated while only its text changes. A machine, an edge and a channel each have one alert, which lasts from their first problem until their last one ends.

The subject of ` + "`recent_losses` and `limit_close` is the label `cause` of the metric `weir_node_recent_losses`" + `.
`

// A codeGroup is a block of constants in the package problem.
type codeGroup struct {
	title string
	codes []code
}

type code struct{ name, subject, meaning string }

// readCodes returns the codes of problems with their comments.
func readCodes() (all []codeGroup, err error) {
	file, err := parser.ParseFile(token.NewFileSet(), problemDir+"/codes.go", nil, parser.ParseComments)
	if err != nil {
		return nil, err
	}
	for _, decl := range file.Decls {
		block := decl.(*ast.GenDecl)
		group := codeGroup{title: strings.TrimSuffix(block.Doc.Text(), ".\n")}
		for _, spec := range block.Specs {
			constant := spec.(*ast.ValueSpec)
			meaning, subject, _ := strings.Cut(strings.TrimSpace(constant.Comment.Text()), " Subject: ")
			name := strings.Trim(constant.Values[0].(*ast.BasicLit).Value, `"`)
			group.codes = append(group.codes, code{name, strings.TrimSuffix(subject, "."), meaning})
		}
		all = append(all, group)
	}
	return all, nil
}

// problemsPage returns docs/reference/problems.md.
func problemsPage(groups []codeGroup) *page {
	p := new(page)
	p.WriteString(problemsIntroduction)
	for _, g := range groups {
		p.printf("\n## %s\n\n| code | subject | meaning |\n|---|---|---|\n", g.title)
		for _, c := range g.codes {
			p.printf("| `%s` | %s | %s |\n", c.name, c.subject, c.meaning)
			if c.meaning == "" {
				p.lacking = append(p.lacking, "the code "+c.name)
			}
		}
	}
	return p
}

// codeSchema returns the schema of problem.Code.
func codeSchema(groups []codeGroup) *schema {
	s := &schema{Type: "string", Description: "The kind of a problem. docs/reference/problems.md explains each. Later releases add codes."}
	for _, g := range groups {
		for _, c := range g.codes {
			s.Enum = append(s.Enum, c.name)
		}
	}
	return s
}
