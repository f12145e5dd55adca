package lab

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
)

const (
	// peerRemoteKey is where the machines of the peer find the key that Pacemaker shares with its remote nodes.
	peerRemoteKey = "/etc/corosync/remote-key"
	// peerRemoteAgent has the metadata of Pacemaker's connections to remote nodes.
	peerRemoteAgent = "/usr/lib/ocf/resource.d/pacemaker/remote"
)

// prepareRemote gives a machine what Pacemaker needs for remote nodes, if the cluster has any.
func (p *peer) prepareRemote(m *machine) error {
	if len(p.members()) == len(p.nodes) {
		return nil
	}
	if _, err := exec.LookPath("pacemaker-remoted"); err != nil {
		return fmt.Errorf("a remote node needs the package pacemaker-remote: %w", err)
	}
	agent, err := os.ReadFile(peerRemoteAgent)
	if err != nil {
		return err
	}
	// Pacemaker's controller reads the key, and does not run as root.
	key := filepath.Join(m.root, "peer", "etc", filepath.Base(peerRemoteKey))
	return errors.Join(os.WriteFile(key, []byte(strings.Repeat("r", 256)), 0o444),
		writeWithFolder(filepath.Join(p.dir, "agents", "ocf", "pacemaker", "remote"), string(agent)))
}

// PeerRemote is what a remote node of the peer runs; see PeerNode.
func PeerRemote(base, root string) error {
	if err := preparePeerNode(base, filepath.Join(root, "peer")); err != nil {
		return err
	}
	stop := make(chan os.Signal, 1)
	signal.Notify(stop, syscall.SIGTERM)
	remoted, err := startPeerDaemon("pacemaker-remoted")
	if err != nil {
		return err
	}
	select {
	case err := <-remoted.ended:
		return fmt.Errorf("pacemaker-remoted ended: %w", ending(err))
	case <-stop:
		return remoted.stop()
	}
}
