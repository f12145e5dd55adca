package shell

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/admin/manual"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/api/editor"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibxml"
	"github.com/quorate/quorate/crm/policy"
)

func maintenanceAction() *row {
	return &row{name: "action", args: "RESOURCE " + strings.Join(policy.HandOperations, "|") + " [NODE|ssh]", example: "maintenance action web monitor beta",
		help: "run the agent of a resource by hand, with the parameters of the resource, while the cluster leaves it alone. Without NODE it is run where the resource is active, or here; with \"ssh\" on all these nodes, without ssh. What comes of it is shown and not recorded: the cluster probes the resource anew",
		run:  (*Shell).cmdMaintenanceAction, complete: completeAction}
}

func completeAction(s *Shell, words []string) []string {
	switch len(words) {
	case 1:
		return completeResources(s, words)
	case 2:
		return policy.HandOperations
	}
	return append(completeNodes(s, words), manual.Everywhere)
}

func (s *Shell) cmdMaintenanceAction(c *call) error {
	if err := c.want(2, 3); err != nil {
		return err
	}
	resource, op := c.args[0], c.args[1]
	cl, err := s.live()
	if err != nil {
		return err
	}
	st, err := s.liveState(c.ctx)
	if err != nil {
		return err
	}
	primitive := cib.WithoutInstance(resource)
	if _, err := admin.FindResource(st.Document, primitive); err != nil {
		return err
	}
	where := ""
	if len(c.args) == 3 {
		where = c.args[2]
	}
	nodes, err := manual.Nodes(st, resource, op, where)
	if err != nil {
		return explain(err)
	}
	var failed errorList
	for _, node := range nodes {
		reply, err := cl.Run(c.ctx, api.RunRequest{Resource: resource, Operation: op, Node: node})
		if err != nil {
			err = explain(err)
			// What is wrong with the request itself, each node says.
			if !slices.ContainsFunc(failed.errs, func(said error) bool { return said.Error() == err.Error() }) {
				failed.errs = append(failed.errs, err)
			}
			continue
		}
		s.showRun(resource, op, reply)
		if !manual.Succeeded(op, reply) {
			failed.errs = append(failed.errs, failf("agent-failed", "%s %s failed on %s: %s", resource, op, reply.Node, manual.Outcome(reply)))
		}
	}
	switch len(failed.errs) {
	case 0:
		return nil
	case 1:
		return failed.errs[0]
	}
	return &failed
}

func (s *Shell) showRun(resource, op string, r *api.RunReply) {
	s.printf("%s %s on %s: %s, %.2f s\n", resource, op, r.Node, manual.Outcome(r), r.Took.Seconds())
	if r.Truncated {
		s.printf("  (the beginning of the output is left out)\n")
	}
	if text := strings.TrimRight(r.Output, "\n"); text != "" {
		s.printf("%s", indented(text+"\n"))
	}
}

func rsctestRow() *row {
	return &row{name: "rsctest", args: "RESOURCE ... [NODE ...]", example: "rsctest my_ip websvc",
		help: "try resources out with the configuration as it is here, committed or not: on one node after the other start them in order, look at them and stop them. It is done only if none of the nodes (all that are online, if none is named) runs any of them. Resources that are committed must be unmanaged or in maintenance",
		run:  (*Shell).cmdRsctest, complete: completeResources}
}

func (s *Shell) cmdRsctest(c *call) error {
	if err := c.want(1, -1); err != nil {
		return err
	}
	cl, err := s.live()
	if err != nil {
		return err
	}
	w, err := s.open(c.ctx)
	if err != nil {
		return err
	}
	st, err := s.liveState(c.ctx)
	if err != nil {
		return err
	}
	trial := manual.Trial{Client: cl, Ran: s.showRun}
	if w.changed() {
		trial.Edited = cibxml.Write(w.doc, cibxml.Options{NoStatus: true})
	}
	ctx, end := editor.UntilInterrupted(c.ctx)
	defer end()
	nodes, err := trial.Run(ctx, st, w.doc, c.args)
	if err != nil {
		return explain(err)
	}
	s.info("the test passed on %s", strings.Join(nodes, ", "))
	return nil
}
