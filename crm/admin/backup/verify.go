package backup

import (
	"fmt"
	"strings"
	"time"

	"filippo.io/age"

	"github.com/quorate/quorate/crm/admin"
)

// Summary is what is said of a backup that was tried.
type Summary struct {
	File     string    `json:"file"`
	Time     time.Time `json:"time"`
	Cluster  string    `json:"cluster"`
	Node     string    `json:"node"`
	Revision uint64    `json:"revision"`
	Signer   string    `json:"signer"`
	Nodes    []string  `json:"nodes"`
	Services int       `json:"services"`
	Secrets  int       `json:"secrets"`
	Warnings []string  `json:"warnings"`
	// Data are those of resources, in files beside the backup.
	Data []Data `json:"data,omitempty"`
	// Gone has, by lost node, the services that do not come back elsewhere.
	Gone map[string][]string `json:"gone"`
}

// summarize restores a backup in memory and says what came of it.
func summarize(b *Content, name string) (*Summary, error) {
	t, err := Try(b, time.Now().UTC())
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	v := &Summary{File: name, Time: b.Time, Cluster: b.Cluster, Node: b.Node, Revision: b.Revision, Signer: b.Signer, Nodes: t.Nodes, Secrets: len(b.Secrets), Data: b.Data,
		Warnings: append([]string{}, t.Warnings...), Gone: map[string][]string{}}
	for _, loss := range t.Losses {
		v.Services = max(v.Services, len(loss.Services))
		if len(loss.Gone) > 0 {
			v.Gone[loss.Lost[0]] = loss.Gone
		}
	}
	return v, nil
}

// Verify restores a backup in memory and opens its data. It returns a summary together with an error when only the data
// are damaged or missing.
func (m *Machine) Verify(from Source, b *Content, name string, identities []age.Identity) (*Summary, error) {
	summary, err := summarize(b, name)
	if err != nil {
		return nil, err
	}
	if err := checkData(from, b, name, identities); err != nil {
		return summary, err
	}
	if len(b.Lacks) > 0 {
		return summary, admin.Failf("no-data", "%s was made without the data of %s; \"crm backup list\" shows which backups have them",
			name, strings.Join(b.Lacks, ", "))
	}
	m.passed(b)
	return summary, nil
}
