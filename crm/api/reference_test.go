package api

import (
	"encoding/json"
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
)

var rewrite = flag.Bool("rewrite", false, "write docs/reference-api.md and docs/openapi.json anew")

// comments has what the source says of types ("Node") and their fields ("Node.Name").
func comments(t *testing.T) map[string]string {
	t.Helper()
	files, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	out := map[string]string{}
	for _, name := range files {
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		for _, d := range file.Decls {
			g, ok := d.(*ast.GenDecl)
			if !ok || g.Tok != token.TYPE {
				continue
			}
			for _, spec := range g.Specs {
				s := spec.(*ast.TypeSpec)
				out[s.Name.Name] = line(g.Doc.Text())
				if fields, ok := s.Type.(*ast.StructType); ok {
					for _, f := range fields.Fields.List {
						for _, n := range f.Names {
							out[s.Name.Name+"."+n.Name] = line(f.Doc.Text() + f.Comment.Text())
						}
					}
				}
			}
		}
	}
	return out
}

func line(text string) string { return strings.Join(strings.Fields(text), " ") }

// describer collects the objects that routes refer to.
type describer struct {
	t       *testing.T
	said    map[string]string
	order   []reflect.Type
	schemas map[string]any
}

// schema is the OpenAPI schema of a type; structs become components.
func (d *describer) schema(t reflect.Type) map[string]any {
	switch {
	case t == reflect.TypeFor[time.Time]():
		return map[string]any{"type": "string", "format": "date-time"}
	case t == reflect.TypeFor[time.Duration]():
		return map[string]any{"type": "integer", "description": "nanoseconds"}
	case t == reflect.TypeFor[[]byte]():
		return map[string]any{"type": "string", "format": "byte"}
	}
	switch t.Kind() {
	case reflect.Pointer:
		return d.schema(t.Elem())
	case reflect.Slice:
		return map[string]any{"type": "array", "items": d.schema(t.Elem())}
	case reflect.Map:
		return map[string]any{"type": "object", "additionalProperties": d.schema(t.Elem())}
	case reflect.Bool:
		return map[string]any{"type": "boolean"}
	case reflect.String:
		return map[string]any{"type": "string"}
	case reflect.Float64:
		return map[string]any{"type": "number"}
	case reflect.Struct:
		d.object(t)
		return map[string]any{"$ref": "#/components/schemas/" + t.Name()}
	}
	if t.Kind() >= reflect.Int && t.Kind() <= reflect.Uint64 {
		return map[string]any{"type": "integer"}
	}
	d.t.Fatalf("no schema for %v", t)
	return nil
}

func (d *describer) object(t reflect.Type) {
	if d.schemas[t.Name()] != nil {
		return
	}
	properties, required := map[string]any{}, []string{}
	d.schemas[t.Name()] = map[string]any{"type": "object", "description": d.said[t.Name()], "properties": properties}
	d.order = append(d.order, t)
	for i := range t.NumField() {
		name, options, _ := strings.Cut(t.Field(i).Tag.Get("json"), ",")
		if name == "" {
			d.t.Errorf("%v.%s has no name in JSON", t, t.Field(i).Name)
		}
		p := d.schema(t.Field(i).Type)
		if text := d.said[t.Name()+"."+t.Field(i).Name]; text != "" && p["$ref"] == nil {
			p["description"] = text
		}
		properties[name] = p
		if !strings.Contains(options, "omit") {
			required = append(required, name)
		}
	}
	if len(required) > 0 {
		d.schemas[t.Name()].(map[string]any)["required"] = required
	}
}

// typeName is a type in the words of the manual.
func typeName(t reflect.Type) string {
	switch {
	case t == reflect.TypeFor[time.Time]():
		return "time"
	case t == reflect.TypeFor[time.Duration]():
		return "nanoseconds"
	case t == reflect.TypeFor[[]byte]():
		return "base64"
	}
	switch t.Kind() {
	case reflect.Pointer:
		return typeName(t.Elem())
	case reflect.Slice:
		return "list of " + typeName(t.Elem())
	case reflect.Map:
		return "object of " + typeName(t.Elem())
	case reflect.Bool:
		return "true or false"
	case reflect.String:
		return "text"
	case reflect.Struct:
		return "[" + t.Name() + "](#" + strings.ToLower(t.Name()) + ")"
	}
	return "number"
}

// What is described is what the daemon serves: both come from Routes and the types.
func TestReference(t *testing.T) {
	d := &describer{t: t, said: comments(t), schemas: map[string]any{}}
	d.object(reflect.TypeFor[Error]())
	paths := map[string]map[string]any{}
	var routes strings.Builder
	for _, r := range Routes {
		op := map[string]any{"summary": r.Help, "operationId": strings.ToLower(r.Method) + strings.ReplaceAll(strings.TrimPrefix(r.Path, "/v2"), "/", "_")}
		right := "anybody"
		if r.Verb != "" {
			right = "`" + string(r.Verb) + "`"
		} else if r.Path == PathMessages {
			right = "`client:name`"
		} else if r.In != nil {
			right = "that of the order"
		}
		fmt.Fprintf(&routes, "### %s %s\n\n%s Right: %s.", r.Method, r.Path, r.Help, right)
		var parameters []any
		for i, q := range r.Query {
			if i == 0 {
				routes.WriteString("\n\n| parameter | |\n|---|---|\n")
			}
			fmt.Fprintf(&routes, "| `%s` | %s |\n", q.Name, q.Help)
			parameters = append(parameters, map[string]any{"name": q.Name, "in": "query", "description": q.Help, "schema": map[string]any{"type": "string"}})
		}
		if len(r.Query) == 0 {
			routes.WriteString("\n")
		}
		if parameters != nil {
			op["parameters"] = parameters
		}
		if r.In != nil {
			in := reflect.TypeOf(r.In)
			fmt.Fprintf(&routes, "\nTakes %s.", typeName(in))
			op["requestBody"] = map[string]any{"required": true, "content": map[string]any{JSON: map[string]any{"schema": d.schema(in)}}}
		}
		answer := map[string]any{"description": "done"}
		media := r.Media
		switch {
		case r.Out != nil:
			out := reflect.TypeOf(r.Out)
			fmt.Fprintf(&routes, "\nGives %s.\n\n", typeName(out))
			if media == "" {
				media = JSON
			}
			answer["content"] = map[string]any{media: map[string]any{"schema": d.schema(out)}}
		default:
			fmt.Fprintf(&routes, "\nGives `%s`.\n\n", media)
			answer["content"] = map[string]any{media: map[string]any{"schema": map[string]any{"type": "string"}}}
		}
		op["responses"] = map[string]any{"200": answer, "default": map[string]any{"description": "refused or failed",
			"content": map[string]any{JSON: map[string]any{"schema": map[string]any{"$ref": "#/components/schemas/Error"}}}}}
		if paths[r.Path] == nil {
			paths[r.Path] = map[string]any{}
		}
		paths[r.Path][strings.ToLower(r.Method)] = op
	}
	var objects strings.Builder
	slices.SortFunc(d.order, func(a, b reflect.Type) int { return strings.Compare(a.Name(), b.Name()) })
	for _, o := range d.order {
		fmt.Fprintf(&objects, "### %s\n\n%s\n\n| field | is | |\n|---|---|---|\n", o.Name(), d.said[o.Name()])
		for i := range o.NumField() {
			name, options, _ := strings.Cut(o.Field(i).Tag.Get("json"), ",")
			is := typeName(o.Field(i).Type)
			if strings.Contains(options, "omit") {
				is += ", optional"
			}
			fmt.Fprintf(&objects, "| `%s` | %s | %s |\n", name, is, strings.ReplaceAll(d.said[o.Name()+"."+o.Field(i).Name], "|", "\\|"))
		}
		objects.WriteString("\n")
	}
	errors := "| code | HTTP | means | next |\n|---|---|---|---|\n"
	for _, c := range ErrorCodes {
		errors += fmt.Sprintf("| `%s` | %d | %s | %s |\n", c.Code, c.Status, c.Help, c.Next)
	}
	openAPI, err := json.MarshalIndent(map[string]any{"openapi": "3.0.3", "info": map[string]any{"title": "Quorate", "version": "2",
		"description": "HTTP on the unix socket /run/quorate/api.sock of each node."}, "servers": []any{map[string]any{"url": "http://localhost"}},
		"paths": paths, "components": map[string]any{"schemas": d.schemas}}, "", " ")
	if err != nil {
		t.Fatal(err)
	}
	compare(t, "../../docs/openapi.json", func(string) string { return string(openAPI) + "\n" })
	compare(t, "../../docs/reference-api.md", func(old string) string {
		for _, part := range [][2]string{{"## Errors", errors}, {"## Routes", routes.String()}, {"## Objects", objects.String()}} {
			before, rest, found := strings.Cut(old, part[0]+"\n")
			head := ""
			if part[0] == "## Errors" { // a sentence stands in front of the table
				head, rest, _ = strings.Cut(strings.TrimPrefix(rest, "\n"), "\n\n")
				head += "\n\n"
			}
			at := strings.Index(rest, "\n## ")
			if !found || at < 0 {
				t.Fatalf("docs/reference-api.md has no part %s", part[0])
			}
			old = before + part[0] + "\n\n" + head + strings.TrimSpace(part[1]) + "\n" + rest[at:]
		}
		return old
	})
}

func compare(t *testing.T, path string, want func(old string) string) {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil && !*rewrite {
		t.Fatal(err)
	}
	text := want(string(data))
	if text == string(data) {
		return
	}
	if !*rewrite {
		t.Errorf("%s is not what the tables say; run go test ./crm/api -rewrite", path)
	} else if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

func TestErrorCodes(t *testing.T) {
	for _, code := range []string{CodeDenied, CodeConflict, CodeRefused, CodeNoQuorum, CodeUnknown, CodeBad, CodeNotFound, CodeState, CodeInternal} {
		if !slices.ContainsFunc(ErrorCodes, func(c ErrorCode) bool { return c.Code == code && c.Help != "" && c.Next != "" }) {
			t.Errorf("the code %s has no row, or says not what to do next", code)
		}
	}
}
