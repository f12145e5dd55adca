package server

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/quorate/quorate/crm/acl"
)

// named adds to the numbers of an identity the names that this node has for them. A number without a name has no right that
// hangs on a name. What is known of the process counts only if that is still the one that connected.
func (s *Server) named(id acl.Identity, p *process) acl.Identity {
	id.User = s.userName(id.UID)
	seen := map[uint32]bool{}
	for _, gid := range append([]uint32{id.GID}, id.Groups...) {
		if seen[gid] {
			continue
		}
		seen[gid] = true
		if name, number, err := s.cfg.Accounts.Group(strconv.FormatUint(uint64(gid), 10)); err == nil && number == gid {
			id.GroupNames = append(id.GroupNames, name)
		}
	}
	id.Login = s.loginOf("/proc", id.PID, id.UID)
	if id.Unit = unitOf("/proc", id.PID); !p.lives() {
		id.Unit = ""
		if p != nil {
			id.Login = ""
		}
	}
	return id
}

// unitOf names the systemd service of a process. A cgroup below that of a service is its own; what is called like a service further down is not one.
func unitOf(proc string, pid int32) string {
	data, err := os.ReadFile(filepath.Join(proc, strconv.Itoa(int(pid)), "cgroup"))
	if err != nil {
		return ""
	}
	for line := range strings.Lines(string(data)) {
		path, ok := strings.CutPrefix(strings.TrimSpace(line), "0::/")
		if !ok {
			continue // of the first version of cgroups
		}
		for name := range strings.SplitSeq(path, "/") {
			if strings.HasSuffix(name, ".slice") {
				continue
			}
			if strings.HasSuffix(name, ".service") {
				return name
			}
			return ""
		}
	}
	return ""
}

func (s *Server) userName(uid uint32) string {
	if uid == 0 {
		return "root"
	}
	u, err := s.cfg.Accounts.User(strconv.FormatUint(uint64(uid), 10))
	if err != nil || u.UID != uid {
		return ""
	}
	return u.Name
}

// loginOf names who logged in where that is not the user whom the process runs as, such as behind sudo. The kernel keeps it from
// the login on; "" = nobody did, or it cannot be told.
func (s *Server) loginOf(proc string, pid int32, uid uint32) string {
	data, err := os.ReadFile(filepath.Join(proc, strconv.Itoa(int(pid)), "loginuid"))
	if err != nil {
		return ""
	}
	login, err := strconv.ParseUint(strings.TrimSpace(string(data)), 10, 32)
	if err != nil || uint32(login) == ^uint32(0) || uint32(login) == uid {
		return ""
	}
	if name := s.userName(uint32(login)); name != "" {
		return name
	}
	return "uid:" + strconv.FormatUint(login, 10)
}

// identityOf is the identity that a process of the named user would have.
func (s *Server) identityOf(name string) (acl.Identity, error) {
	u, err := s.cfg.Accounts.User(name)
	if err != nil {
		return acl.Identity{}, err
	}
	return s.named(acl.Identity{UID: u.UID, GID: u.GID, Groups: s.cfg.Accounts.GroupsOf(u)}, nil), nil
}

// grouped gives the holder of a certificate the groups that the user of that name has on this node. Those of root are given to nobody.
func (s *Server) grouped(id acl.Identity) acl.Identity {
	if local, err := s.identityOf(id.User); err == nil && local.User == id.User && local.UID != 0 && !local.Nobody() {
		id.Groups, id.GroupNames = append(local.Groups, local.GID), local.GroupNames
	}
	return id
}
