// Package recipe has the templates for common set-ups, and makes statements of them. The shell offers them as the
// levels template and script, and the page in its form for a new service.
package recipe

// Recipe is a common set-up: what it asks for, and the statements that it becomes.
type Recipe struct {
	Name, Category, Help string
	Params               []Param
	pulls                []string // recipes that come before it
	// body is a text/template of statements. Its data are the values by parameter; a value that is not given is "".
	// {{q X}} quotes a value, {{name "X"}} gives a resource the name X, or ID-X where X is taken.
	body string
}

// Param is a value that a recipe asks for.
type Param struct {
	Name, Help, Example string
	Required            bool
	Default             string // value when none is given
}

var paramID = Param{Name: "id", Help: "name of what is made", Example: "web", Required: true}

// All are the recipes, in order of name.
var All = []Recipe{
	{
		Name: "apache", Category: "Server", Help: "Apache web server with an address of its own", pulls: []string{"virtual-ip"},
		Params: []Param{paramID,
			{Name: "configfile", Help: "its configuration file", Example: "/etc/apache2/apache2.conf", Required: true},
			{Name: "options", Help: "options of the program"},
			{Name: "envfiles", Help: "files with environment variables, such as /etc/apache2/envvars"}},
		body: `primitive {{name "apache"}} ocf:heartbeat:apache params configfile={{q .configfile}}{{with .options}} options={{q .}}{{end}}{{with .envfiles}} envfiles={{q .}}{{end}} op start timeout=40s interval=0s op stop timeout=60s interval=0s op monitor interval=20s timeout=20s
group {{.id}} {{name "virtual-ip"}} {{name "apache"}}
`,
	},
	{
		Name: "drbd", Category: "File System", Help: "replicated block device (DRBD) with a file system on the promoted side",
		Params: []Param{paramID,
			{Name: "resource", Help: "name of the DRBD resource in /etc/drbd.d", Example: "r0", Required: true},
			{Name: "device", Help: "its block device", Example: "/dev/drbd0", Required: true},
			{Name: "directory", Help: "where it is mounted", Example: "/srv/data", Required: true},
			{Name: "fstype", Help: "kind of file system", Default: "ext4"}},
		body: `primitive {{.id}}-drbd ocf:linbit:drbd params drbd_resource={{q .resource}} op start timeout=240s interval=0s op stop timeout=100s interval=0s op promote timeout=90s interval=0s op demote timeout=90s interval=0s op monitor role=Promoted interval=20s timeout=20s op monitor role=Unpromoted interval=30s timeout=20s
clone {{.id}}-drbd-clone {{.id}}-drbd meta promotable=true promoted-max=1 clone-max=2 notify=true
primitive {{.id}} ocf:heartbeat:Filesystem params device={{q .device}} directory={{q .directory}} fstype={{q .fstype}} op start timeout=60s interval=0s op stop timeout=60s interval=0s op monitor interval=20s timeout=40s
colocation {{.id}}-on-promoted inf: {{.id}} {{.id}}-drbd-clone:Promoted
order {{.id}}-after-promotion Mandatory: {{.id}}-drbd-clone:promote {{.id}}:start
`,
	},
	{
		Name: "fence-ipmi", Category: "Fencing", Help: "power switch of one node over IPMI (run once for each node)",
		Params: []Param{paramID,
			{Name: "node", Help: "the node that it switches off", Example: "alpha", Required: true},
			{Name: "ip", Help: "address of its management controller", Example: "10.0.9.1", Required: true},
			{Name: "username", Help: "user there", Example: "admin", Required: true},
			{Name: "password", Help: "reference to the password: ref:store:NAME (crm secret set NAME), or ref:file:PATH", Example: "ref:store:ipmi-alpha", Required: true}},
		body: `primitive {{.id}} stonith:fence_ipmilan params ip={{q .ip}} username={{q .username}} password={{q .password}} lanplus=1 pcmk_host_list={{q .node}} op monitor interval=60s timeout=60s
location {{.id}}-not-on-its-node {{.id}} -inf: {{.node}}
`,
	},
	{
		Name: "filesystem", Category: "File System", Help: "file system on a disk that all nodes reach",
		Params: []Param{paramID,
			{Name: "device", Help: "block device", Example: "/dev/disk/by-uuid/1234", Required: true},
			{Name: "directory", Help: "where it is mounted", Example: "/srv/data", Required: true},
			{Name: "fstype", Help: "kind of file system", Default: "ext4"},
			{Name: "options", Help: "mount options"}},
		body: `primitive {{.id}} ocf:heartbeat:Filesystem params device={{q .device}} directory={{q .directory}} fstype={{q .fstype}}{{with .options}} options={{q .}}{{end}} op start timeout=60s interval=0s op stop timeout=60s interval=0s op monitor interval=20s timeout=40s
`,
	},
	{
		Name: "mysql", Category: "Database", Help: "MySQL or MariaDB on a disk that all nodes reach, with an address",
		Params: []Param{paramID,
			{Name: "ip", Help: "address of the service", Example: "10.0.0.100", Required: true},
			{Name: "device", Help: "block device with the data", Example: "/dev/vg0/mysql", Required: true},
			{Name: "datadir", Help: "folder of the data: the device is mounted there", Default: "/var/lib/mysql"},
			{Name: "fstype", Help: "kind of file system", Default: "ext4"}},
		body: `primitive {{.id}}-fs ocf:heartbeat:Filesystem params device={{q .device}} directory={{q .datadir}} fstype={{q .fstype}} op start timeout=60s interval=0s op stop timeout=60s interval=0s op monitor interval=20s timeout=40s
primitive {{.id}}-ip ocf:heartbeat:IPaddr2 params ip={{q .ip}} op monitor interval=10s timeout=20s
primitive {{.id}}-db ocf:heartbeat:mysql params datadir={{q .datadir}} op start timeout=120s interval=0s op stop timeout=120s interval=0s op monitor interval=20s timeout=30s
group {{.id}} {{.id}}-fs {{.id}}-ip {{.id}}-db
`,
	},
	{
		Name: "nfs-server", Category: "NFS", Help: "NFS export of a disk that all nodes reach, with an address",
		Params: []Param{paramID,
			{Name: "ip", Help: "address of the service", Example: "10.0.0.100", Required: true},
			{Name: "device", Help: "block device", Example: "/dev/vg0/export", Required: true},
			{Name: "directory", Help: "where it is mounted and exported from", Example: "/srv/nfs", Required: true},
			{Name: "clients", Help: "who may mount it", Example: "10.0.0.0/24", Required: true},
			{Name: "fsid", Help: "number of the export", Default: "1"},
			{Name: "fstype", Help: "kind of file system", Default: "ext4"}},
		body: `primitive {{.id}}-fs ocf:heartbeat:Filesystem params device={{q .device}} directory={{q .directory}} fstype={{q .fstype}} op start timeout=60s interval=0s op stop timeout=60s interval=0s op monitor interval=20s timeout=40s
primitive {{.id}}-server ocf:heartbeat:nfsserver op start timeout=40s interval=0s op stop timeout=20s interval=0s op monitor interval=10s timeout=20s
primitive {{.id}}-export ocf:heartbeat:exportfs params directory={{q .directory}} clientspec={{q .clients}} fsid={{q .fsid}} options="rw,no_subtree_check" op start timeout=40s interval=0s op stop timeout=120s interval=0s op monitor interval=10s timeout=20s
primitive {{.id}}-ip ocf:heartbeat:IPaddr2 params ip={{q .ip}} op monitor interval=10s timeout=20s
group {{.id}} {{.id}}-fs {{.id}}-server {{.id}}-export {{.id}}-ip
`,
	},
	{
		Name: "pgsql", Category: "Database", Help: "PostgreSQL on a disk that all nodes reach, with an address",
		Params: []Param{paramID,
			{Name: "ip", Help: "address of the service", Example: "10.0.0.100", Required: true},
			{Name: "device", Help: "block device with the data", Example: "/dev/vg0/pgsql", Required: true},
			{Name: "directory", Help: "where the device is mounted", Default: "/var/lib/postgresql"},
			{Name: "pgdata", Help: "folder of the data, below the directory", Example: "/var/lib/postgresql/15/main", Required: true},
			{Name: "config", Help: "postgresql.conf, where it is not in the folder of the data", Example: "/etc/postgresql/15/main/postgresql.conf"},
			{Name: "pgctl", Help: "the program pg_ctl", Example: "/usr/lib/postgresql/15/bin/pg_ctl"},
			{Name: "fstype", Help: "kind of file system", Default: "ext4"}},
		body: `primitive {{.id}}-fs ocf:heartbeat:Filesystem params device={{q .device}} directory={{q .directory}} fstype={{q .fstype}} op start timeout=60s interval=0s op stop timeout=60s interval=0s op monitor interval=20s timeout=40s
primitive {{.id}}-ip ocf:heartbeat:IPaddr2 params ip={{q .ip}} op monitor interval=10s timeout=20s
primitive {{.id}}-db ocf:heartbeat:pgsql params pgdata={{q .pgdata}}{{with .config}} config={{q .}}{{end}}{{with .pgctl}} pgctl={{q .}}{{end}} op start timeout=120s interval=0s op stop timeout=120s interval=0s op monitor interval=30s timeout=30s
group {{.id}} {{.id}}-fs {{.id}}-ip {{.id}}-db
`,
	},
	{
		Name: "ping", Category: "Network", Help: "watch from every node whether addresses can be reached, and keep a resource off nodes that reach none",
		Params: []Param{paramID,
			{Name: "hosts", Help: "addresses, with spaces between them", Example: "10.0.0.1 10.0.0.2", Required: true},
			{Name: "resource", Help: "the resource that needs them", Example: "site", Required: true}},
		body: `primitive {{.id}} ocf:pacemaker:ping params host_list={{q .hosts}} name={{.id}} multiplier=100 dampen=5s op start timeout=60s interval=0s op monitor interval=10s timeout=60s
clone {{.id}}-clone {{.id}}
location {{.resource}}-needs-{{.id}} {{.resource}} rule -inf: not_defined {{.id}} or {{.id}} lte 0
`,
	},
	{
		Name: "service", Category: "Server", Help: "systemd unit, with an address where one is given",
		Params: []Param{paramID,
			{Name: "unit", Help: "the unit, without .service; it must not be enabled at boot", Example: "haproxy", Required: true},
			{Name: "ip", Help: "address of the service", Example: "10.0.0.100"}},
		body: `primitive {{.id}}-service systemd:{{.unit}} op start timeout=100s interval=0s op stop timeout=100s interval=0s op monitor interval=10s timeout=60s
{{with .ip}}primitive {{$.id}}-ip ocf:heartbeat:IPaddr2 params ip={{q .}} op monitor interval=10s timeout=20s
{{end}}group {{.id}}{{with .ip}} {{$.id}}-ip{{end}} {{.id}}-service
`,
	},
	{
		Name: "virtual-ip", Category: "Network", Help: "address that moves between nodes",
		Params: []Param{
			{Name: "ip", Help: "the address", Example: "10.0.0.100", Required: true},
			{Name: "netmask", Help: "length of the network's prefix", Example: "24"},
			{Name: "nic", Help: "network interface; the one with the network's route when empty", Example: "eth0"}},
		body: `primitive {{name "virtual-ip"}} ocf:heartbeat:IPaddr2 params ip={{q .ip}}{{with .netmask}} cidr_netmask={{q .}}{{end}}{{with .nic}} nic={{q .}}{{end}} op monitor interval=10s timeout=20s
`,
	},
	{
		Name: "vm", Category: "Virtualization", Help: "virtual machine of libvirt, which migrates live",
		Params: []Param{paramID,
			{Name: "config", Help: "its XML file, the same on every node", Example: "/etc/libvirt/qemu/vm1.xml", Required: true},
			{Name: "hypervisor", Help: "URI of the hypervisor", Default: "qemu:///system"},
			{Name: "transport", Help: "how it migrates", Default: "ssh"}},
		body: `primitive {{.id}} ocf:heartbeat:VirtualDomain params config={{q .config}} hypervisor={{q .hypervisor}} migration_transport={{q .transport}} meta allow-migrate=true op start timeout=90s interval=0s op stop timeout=90s interval=0s op monitor interval=10s timeout=30s op migrate_to timeout=120s interval=0s op migrate_from timeout=120s interval=0s
`,
	},
}

// Find returns the recipe of that name; nil = none.
func Find(name string) *Recipe {
	for i := range All {
		if All[i].Name == name {
			return &All[i]
		}
	}
	return nil
}

// Names lists the names of all recipes.
func Names() []string {
	var out []string
	for i := range All {
		out = append(out, All[i].Name)
	}
	return out
}
