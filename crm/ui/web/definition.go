package web

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
)

func (s *Server) definition(r *http.Request) (any, error) {
	text, err := s.crm(r.Context(), nil, "export", "toml")
	return map[string]string{"text": text, "base": digest(text)}, err
}

func digest(text string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(text))) }

// withDefinition writes the body to a file for a crm command, and returns what that says.
func (s *Server) withDefinition(r *http.Request, args ...string) (any, error) {
	var in struct {
		Text string `json:"text"`
		Plan string `json:"plan"`
		Base string `json:"base"` // digest of the definition that was edited; "" = of none
	}
	if err := json.NewDecoder(r.Body).Decode(&in); err != nil {
		return nil, err
	}
	if in.Base != "" {
		now, err := s.crm(r.Context(), nil, "export", "toml")
		if err != nil {
			return nil, err
		}
		if digest(now) != in.Base {
			return nil, &failure{"The configuration was changed after this text was loaded, and applying it would undo that. Copy what you need, press \"Discard my edits\", and edit again."}
		}
	}
	file, remove, err := scratch("definition.toml", []byte(in.Text))
	if err != nil {
		return nil, err
	}
	defer remove()
	if in.Plan != "" && !strings.HasPrefix(in.Plan, "-") {
		args = append(args, "--plan", in.Plan)
	}
	text, err := s.crm(r.Context(), nil, append(args, file)...)
	text = strings.ReplaceAll(text, file, "the definition")
	var f *failure
	if errors.As(err, &f) {
		err = &failure{strings.ReplaceAll(f.Text, file, "the definition")}
	}
	return map[string]string{"text": text}, err
}

func (s *Server) planDefinition(r *http.Request) (any, error) { return s.withDefinition(r, "plan") }

func (s *Server) applyDefinition(r *http.Request) (any, error) {
	return s.withDefinition(r, "-m", "by the web page", "apply", "--yes")
}
