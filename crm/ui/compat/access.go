package compat

import (
	"errors"
	"fmt"
	"os"
	"os/user"
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibxml"
	"github.com/quorate/quorate/crm/cib/xmltree"
)

// userVariable names the user whose ACLs the tools apply to a file or a shadow. It is a way to try ACLs out and protects
// nothing: whoever can set it can read the file.
const userVariable = "CIB_user"

// restrictedUser is the user whose ACLs count; "" = none, or one of those to whom they never apply.
func restrictedUser() string {
	if name := os.Getenv(userVariable); name != "root" && name != "hacluster" {
		return name
	}
	return ""
}

// permissions returns what the document in text allows the restricted user; enforced is false if it allows everything.
func permissions(text []byte) (list acl.Permissions, enforced bool, err error) {
	name := restrictedUser()
	if name == "" {
		return nil, false, nil
	}
	doc, _, err := cibxml.Read(text)
	if err != nil {
		return nil, false, err
	}
	list, enforced = acl.PermissionsOf(doc, name, groupsOf(name))
	return list, enforced, nil
}

// groupsOf returns the names of a user's groups; none for a user whom this machine does not know.
func groupsOf(name string) (groups []string) {
	u, err := user.Lookup(name)
	if err != nil {
		return nil
	}
	ids, _ := u.GroupIds() // without them the user has fewer rights, not more
	for _, id := range ids {
		if g, err := user.LookupGroupId(id); err == nil {
			groups = append(groups, g.Name)
		}
	}
	return groups
}

// visibleText returns what the restricted user may read of a document.
func visibleText(text []byte) ([]byte, error) {
	list, enforced, err := permissions(text)
	if err != nil || !enforced {
		return text, err
	}
	root, err := parseTree(text)
	if err != nil {
		return nil, err
	}
	if !list.Hide(root) {
		return nil, &deniedError{"read", "/cib"}
	}
	return []byte(root.String()), nil
}

// mayChange refuses a change of the document in text that the restricted user may not make.
func mayChange(text []byte, before, after *xmltree.Element) error {
	list, enforced, err := permissions(text)
	if err != nil || !enforced {
		return err
	}
	if path := list.Denied(before, after); path != "" {
		return &deniedError{"write", path}
	}
	return nil
}

// deniedError says that the ACLs of a file do not allow something.
type deniedError struct{ verb, path string }

func (e *deniedError) Error() string {
	return fmt.Sprintf("the ACLs do not let %s %s %s", restrictedUser(), e.verb, e.path)
}

// refuseImpersonation refuses CIB_user on a running cluster with ACLs, unless it names the caller: the daemon goes by
// who calls, and the command would be carried out with other rights than it asks for.
func refuseImpersonation(doc *cib.Document) error {
	name := restrictedUser()
	if name == "" {
		return nil
	}
	if _, enforced := acl.PermissionsOf(doc, name, nil); !enforced {
		return nil
	}
	if caller, err := user.Current(); err == nil && caller.Username == name {
		return nil
	}
	return coded(exitUnimplemented, "a running cluster applies the rights of the user who calls, not those of %s: "+
		"run the command as that user, or try it on a shadow", name)
}

// accessStyles are the values of cibadmin --show-access.
var accessStyles = []string{"auto", "color", "text", "namespace"}

// showAccess returns a section of the document in text with marks for what the restricted user may do with each part.
func showAccess(text []byte, style, scope string) (string, error) {
	list, enforced, err := permissions(text)
	if err != nil {
		return "", err
	}
	if !enforced {
		return "", errors.New("ACLs do not apply: enable-acl is not true, or the user is root or hacluster")
	}
	root, err := parseTree(text)
	if err != nil {
		return "", err
	}
	access := list.Access(root)
	if root = section(root, scope); root == nil {
		return "", coded(exitNoSuch, "nothing matches %s", scope)
	}
	for above := root; above != nil && access[root] == ""; above = above.Parent {
		access[root] = access[above]
	}
	var b strings.Builder
	fmt.Fprintf(&b, "<!-- ACLs as evaluated for user %s -->\n", restrictedUser())
	if style == "namespace" {
		markByNamespace(root, access)
		root.Write(&b, 0, true)
	} else {
		writeMarked(&b, root, access, style == "color", 0, "")
	}
	return strings.ReplaceAll(b.String(), "&apos;", "'"), nil
}

func markByNamespace(root *xmltree.Element, access map[*xmltree.Element]string) {
	var used []string
	for e, kind := range access {
		e.Name = "pcmk-access-" + kind + ":" + e.Name
		used = append(used, kind)
	}
	for _, kind := range []string{"writable", "readable", "denied"} {
		if slices.Contains(used, kind) {
			root.Set("xmlns:pcmk-access-"+kind, "http://clusterlabs.org/ns/pacemaker/access/"+kind)
		}
	}
}

// writeMarked writes each element in the colour of its access, or with a heading where it has a permission of its own.
func writeMarked(b *strings.Builder, e *xmltree.Element, access map[*xmltree.Element]string, color bool, depth int, kind string) {
	indent := strings.Repeat("  ", depth)
	if own, marked := access[e]; marked {
		kind = own
		if !color {
			if depth > 0 {
				b.WriteString(indent + "\n")
			}
			word := map[string]string{"readable": "READABLE", "writable": "WRITABLE", "denied": "~DENIED~"}[kind]
			b.WriteString(indent + "vvv---[ " + word + " ]---vvv\n")
		}
	}
	begin, end := "", ""
	if color {
		begin = map[string]string{"readable": "\x1b[34m", "writable": "\x1b[32m", "denied": "\x1b[31m"}[kind]
		end = "\x1b[0m"
	}
	var tag strings.Builder
	e.Write(&tag, 0, false)
	if len(e.Children) == 0 {
		b.WriteString(indent + begin + strings.TrimSuffix(tag.String(), "\n") + end + "\n")
		return
	}
	b.WriteString(indent + begin + strings.TrimSuffix(tag.String(), "/>\n") + ">\n")
	for _, child := range e.Children {
		writeMarked(b, child, access, color, depth+1, kind)
	}
	b.WriteString(indent + begin + "</" + e.Name + ">" + end + "\n")
}
