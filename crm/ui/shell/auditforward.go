package shell

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// cmdAuditForward has the helper send the audit log of this node elsewhere.
func (s *Shell) cmdAuditForward(c *call) error {
	var targets, options []string
	for i := 0; i < len(c.args); i++ {
		switch a := c.args[i]; {
		case a == "--once":
		case a == "--dir" && i+1 < len(c.args):
			options = append(options, a, c.args[i+1])
			i++
		case strings.HasPrefix(a, "-"):
			options = append(options, a)
		default:
			targets = append(targets, a)
		}
	}
	q, err := s.auditQuery(&call{ctx: c.ctx, cmd: c.cmd, args: options})
	if err != nil {
		return err
	}
	if _, err := os.ReadDir(q.dir); err != nil {
		return auditError(q.dir, err)
	}
	args := []string{"forward", "--dir", q.dir, "--state", filepath.Join(s.folder("var"), "forward")}
	if slices.Contains(c.args, "--once") {
		args = append(args, "--once")
	}
	return s.handOver(c.ctx, append(append(args, "--"), targets...))
}
