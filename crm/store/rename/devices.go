package rename

import (
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/options"
	"github.com/quorate/quorate/crm/verify"
	"github.com/quorate/quorate/fencing"
)

const (
	hostList  = "pcmk_host_list"
	hostMap   = "pcmk_host_map"
	delayBase = "pcmk_delay_base"
)

// plugParameters are those in which the former name is rewritten, or is what a device calls the machine.
var plugParameters = []string{hostList, hostMap, delayBase, "plug", "port"}

// devices has each fence device know the node by its new name, and switch the plug that it has switched so far.
func (r *renaming) devices(doc *cib.Document) error {
	c := &doc.Config
	// The time does not matter, since devices with rules are only warned of.
	before, _ := verify.FenceDevices(doc, time.Time{})
	inList := regexp.MustCompile(`(?i)(^|[\s,;])` + regexp.QuoteMeta(r.from) + `($|[\s,;])`)
	inMap := regexp.MustCompile(`(?i)(^|[\s;])` + regexp.QuoteMeta(r.from) + `([:=])`)
	places := map[string]*regexp.Regexp{hostList: inList, hostMap: inMap, delayBase: inMap}
	walk(reflect.ValueOf(c.Resources), func(part any) {
		if p, ok := part.(*cib.NVPair); ok && places[p.Name] != nil {
			p.Value = places[p.Name].ReplaceAllString(p.Value, "${1}"+r.to+"${2}")
		}
	})
	resources := map[string]*cib.Resource{}
	cib.EachResource(c, func(x, _ *cib.Resource) { resources[x.ID] = x })
	after, params := verify.FenceDevices(doc, time.Time{})
	for i := range before {
		d, x := &before[i], resources[before[i].ID]
		sets := x.Params
		if t := resources[x.Template]; t != nil {
			sets = slices.Concat(sets, t.Params)
		}
		knew, plug := d.Knows(r.from)
		_, now := after[i].Knows(r.to)
		other, otherPlug := d.Knows(r.to)
		switch {
		case !strings.EqualFold(r.from, r.to) && (otherPlug != r.to || other == fencing.Yes && d.Check == fencing.CheckStatic):
			return fmt.Errorf("fence device %s knows a node %s already, and might switch another machine: take it out of %s and %s first", d.ID, r.to, hostList, hostMap)
		case !options.Plain(sets):
			r.doubt("fence device %s has parameters by rules or references, and may be asked for the plug %s", d.ID, r.to)
		case knew == fencing.No || now == plug:
		case d.Check != fencing.CheckStatic && params[i]["pcmk_host_check"] == "":
			// With a map it would know no other node any more.
			r.doubt("fence device %s has no %s, so it must itself know the machine as %s from now on", d.ID, hostList, r.to)
		default:
			cib.SetValue(c, &x.Params, x.ID+"-instance_attributes", hostMap, strings.TrimPrefix(params[i][hostMap]+";"+r.to+":"+plug, ";"))
		}
	}
	return nil
}
