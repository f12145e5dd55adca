package shell

import (
	"fmt"
	"net"
	"net/netip"
	"time"

	"github.com/quorate/quorate/crm/admin/fencecheck"
	"github.com/quorate/quorate/crm/admin/manual"
	"github.com/quorate/quorate/crm/api"
)

func fenceLevel() *level {
	return &level{name: "fence", help: "Try the fence devices without firing, and list what they did.", commands: []*row{
		{name: "test", json: true, example: "crm fence test", help: "ask each device from each node whether it answers, and show who can fence whom; nothing is switched off", run: (*Shell).cmdFenceTest},
		{name: "history", json: true, args: "[NODE]", help: "list fencings: who, by what, with which result; of one node, the newest with evidence: last contact, what devices said, and what the node itself had recorded last", example: "crm fence history beta", run: (*Shell).cmdFencingHistory},
	}}
}

// restTime is how long a test of the fence devices waits until the cluster is at rest.
const restTime = 30 * time.Second

func (s *Shell) cmdFenceTest(c *call) error {
	if err := c.want(0, 0); err != nil {
		return err
	}
	cl, err := s.live()
	if err != nil {
		return err
	}
	_ = s.waitIdle(c.ctx, restTime) // a device that is just being started is not asked
	st, err := s.liveState(c.ctx)
	if err != nil {
		return err
	}
	check := fencecheck.Run(st, localNetworks(), func(device, node, operation string) fencecheck.Answer {
		reply, err := cl.Run(c.ctx, api.RunRequest{Resource: device, Operation: operation, Node: node})
		a := fencecheck.AnswerOf(node, reply, err)
		if err != nil {
			a.Error = explain(err).Error()
		} else if !a.OK {
			a.Error = manual.Outcome(reply)
		}
		return a
	})
	if c.json {
		if err := s.printJSON(check); err != nil {
			return err
		}
	} else {
		fmt.Fprint(s.out, check.Text())
	}
	return check.Err()
}

// localNetworks are those to which this machine is attached. The configuration has addresses, and no masks.
func localNetworks() (list []netip.Prefix) {
	addresses, _ := net.InterfaceAddrs() // without them nothing is said of networks
	for _, a := range addresses {
		if p, err := netip.ParsePrefix(a.String()); err == nil {
			list = append(list, p)
		}
	}
	return list
}
