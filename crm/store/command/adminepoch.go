package command

import "fmt"

// raiseAdminEpoch sets the part of the document's version that belongs to administrators. The log alone says which document is the newer
// one, so nothing here reads it; tools do. Puppet's cs_commit counts it up, and each later run waits a minute while it is 0.
func (n *State) raiseAdminEpoch(to int64) error {
	if has := n.Document.Head.AdminEpoch; to < has {
		return fmt.Errorf("admin_epoch is %d, and cannot go back to %d", has, to)
	}
	doc := *n.Document
	doc.Head.AdminEpoch = to
	n.Document = &doc
	return nil
}
