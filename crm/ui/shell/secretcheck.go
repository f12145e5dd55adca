package shell

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/cib"
)

// secretCheckTime bounds the question to all nodes.
const secretCheckTime = 2 * time.Minute

// cmdSecretCheck says which node can resolve which reference.
func (s *Shell) cmdSecretCheck(c *call) error {
	if err := c.want(0, 0); err != nil {
		return err
	}
	cl, err := s.live()
	if err != nil {
		return err
	}
	st, err := s.liveState(c.ctx)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(c.ctx, secretCheckTime)
	defer cancel()
	answers, err := cl.CheckSecrets(ctx)
	if err != nil {
		return explain(err)
	}
	list, rows := []api.SecretCheck{}, [][]string{{"REFERENCE", "NODES", "RESULT"}}
	var failed []string
	for _, ref := range cib.SecretReferences(&st.Document.Config) {
		nodes := map[string][]string{} // by result
		for _, n := range st.Document.Config.Nodes {
			if n.Witness || st.Member(n.Name) == nil {
				continue
			}
			x := api.SecretCheck{Reference: ref, Node: n.Name, Error: "the node did not answer"}
			if at := slices.IndexFunc(answers, func(a api.SecretCheck) bool { return a.Reference == ref && a.Node == n.Name }); at >= 0 {
				x = answers[at]
			}
			list, nodes[x.Error] = append(list, x), append(nodes[x.Error], n.Name)
		}
		for _, result := range slices.Sorted(maps.Keys(nodes)) {
			if rows = append(rows, []string{ref, strings.Join(nodes[result], " "), cmp.Or(result, "ok")}); result != "" {
				failed = append(failed, ref)
			}
		}
	}
	if c.json {
		err = s.printJSON(list)
	} else {
		s.table(rows)
	}
	if err == nil && len(failed) > 0 {
		err = coded("no-secret", fmt.Errorf("not every node can resolve %s", admin.Some(slices.Compact(failed))), "what uses a secret does not start on a node that lacks it")
	}
	return err
}
