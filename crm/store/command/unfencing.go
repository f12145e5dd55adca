package command

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/options"
)

// UnfencingAttribute is the transient attribute by which a node reports the fence agents whose metadata says that a node must be
// switched on before it uses what they guard (an action "on" that is automatic): their types, with commas in between.
const UnfencingAttribute = "#unfencing-agents"

// FilesAttribute is the transient attribute by which a node tells which of its programs, agents, keys and configuration files were changed by no
// upgrade. An administrator who has looked at them removes it.
const FilesAttribute = "files-changed"

// Unfencing is what a node has reported.
func Unfencing(s *State, node string) string {
	st := s.Document.Status.Node(node)
	if st == nil {
		return ""
	}
	text, _ := cib.Value(st.Attributes, UnfencingAttribute)
	return text
}

// provideUnfencing gives doc, a copy, the meta-attribute provides=unfencing for each device whose agent says so by itself, as
// some node knows. What the configuration says of it stays.
//
// A node that runs services already was given them before that was known, by an earlier version: it has its access, and they are not
// restarted for it. A node that was fenced has no history, so it is switched on before anything is asked there.
func provideUnfencing(doc *cib.Document, now time.Time) {
	var kinds []string
	for i := range doc.Status.Nodes {
		if text, ok := cib.Value(doc.Status.Nodes[i].Attributes, UnfencingAttribute); ok {
			kinds = append(kinds, strings.Split(text, ",")...)
		}
	}
	if len(kinds) == 0 {
		return
	}
	reader := options.At(doc, now)
	added, written := false, false
	var with func(list []*cib.Resource) []*cib.Resource
	with = func(list []*cib.Resource) []*cib.Resource {
		out := slices.Clone(list)
		for i, r := range out {
			n := *r
			n.Members = with(r.Members)
			out[i] = &n
			agent := reader.Resource(r.ID)
			if r.Kind != cib.Primitive || agent == nil || !strings.EqualFold(agent.Class, "stonith") {
				continue
			}
			own, said := reader.Meta(r.ID).Lookup("provides")
			written = written || own == "unfencing"
			if slices.Contains(kinds, agent.Type) && !said {
				id := r.ID + "-provides"
				n.Meta = append(slices.Clone(r.Meta), cib.AttributeSet{ID: id, Pairs: []cib.NVPair{{ID: id + "-unfencing", Name: "provides", Value: "unfencing"}}})
				added = true
			}
		}
		return out
	}
	resources := with(doc.Config.Resources)
	if !added {
		return
	}
	doc.Config.Resources = resources
	if written {
		return
	}
	doc.Status.Nodes = slices.Clone(doc.Status.Nodes)
	for i := range doc.Status.Nodes {
		st := &doc.Status.Nodes[i]
		if _, done := cib.Value(st.Attributes, "#node-unfenced"); !done && slices.ContainsFunc(st.History, runs) {
			id := "status-" + st.ID + "-unfenced"
			st.Attributes = append(slices.Clone(st.Attributes), cib.AttributeSet{ID: id, Pairs: []cib.NVPair{{ID: id + "-before", Name: "#node-unfenced", Value: "1"}}})
		}
	}
}

// runs reports whether a service was started, or found active, and not stopped since.
func runs(h cib.ResourceHistory) bool {
	up := false
	for _, op := range h.Operations {
		if op.Status != 0 || op.RC != 0 && op.RC != 8 {
			continue
		}
		if op.Operation == cib.OpStop {
			return false
		}
		up = true
	}
	return up && !strings.EqualFold(h.Class, "stonith")
}

// UnfenceAttribute is the transient attribute by which an administrator asks for the unfencing of a node. It has the index of the
// state that he saw: an unfencing recorded later fulfils the wish.
const UnfenceAttribute = "#unfence"

// UnfenceAsked reports whether somebody asks for the unfencing of a node.
func UnfenceAsked(s *State, st *cib.NodeState) bool {
	text, _ := cib.Value(st.Attributes, UnfenceAttribute)
	since, err := strconv.ParseUint(text, 10, 64)
	return err == nil && !slices.ContainsFunc(s.Fencing, func(f FencingRecord) bool {
		return f.Target == st.Name && f.Op == "on" && f.OK && f.Index > since
	})
}
