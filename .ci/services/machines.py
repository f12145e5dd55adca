"""Two or three machines of namespaces, each with processes, network and a disk of its own, a cable and a power switch."""
import contextlib, os, shutil, socket, subprocess, sys, threading, time

HERE = os.path.dirname(os.path.abspath(__file__))
NODES = {"n1": "10.77.0.1", "n2": "10.77.0.2", "n3": "10.77.0.3"}
CLIENT = "10.77.0.100"
# Without an address of its own, the bridge takes that of a port, and changes it when that machine is switched off.
BRIDGE = "02:77:00:00:01:00"


def run(*argv, check=True, timeout=120, **more):
    r = subprocess.run(argv, capture_output=True, text=True, timeout=timeout, **more)
    if check and r.returncode:
        raise RuntimeError(f"{' '.join(argv)}: {r.stdout}{r.stderr}".strip())
    return r.stdout


def cgroups():
    """Where the control groups of version 2 are."""
    return next(d for d in ("/sys/fs/cgroup/unified", "/sys/fs/cgroup") if os.path.exists(f"{d}/cgroup.procs"))


def children(pid):
    """The kernel lists a child under the thread that has started it."""
    found = []
    for thread in os.listdir(f"/proc/{pid}/task"):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError), open(f"/proc/{pid}/task/{thread}/children") as f:
            found += [int(p) for p in f.read().split()]
    return found


class Machine:
    def __init__(self, lab, name):
        self.lab, self.name, self.outer, self.lock = lab, name, None, threading.RLock()

    @property
    def pid(self):
        """Process 1, as it is called outside."""
        outer = self.outer
        try:
            return children(outer.pid)[0]
        except (AttributeError, IndexError, OSError):
            raise RuntimeError(f"{self.name} is off") from None

    def on(self):
        with self.lock:
            if self.outer:
                return
            log = open(f"{self.lab.dir}/{self.name}.log", "ab")
            spaces = ["unshare", "-n", "-m", "-p", "-u", "-i", "--fork", "--kill-child", "--propagation", "private"]
            if self.lab.systemd or self.lab.containers:
                group = f"{cgroups()}/{os.path.basename(self.lab.dir)}.{self.name}"
                os.makedirs(group, exist_ok=True)
                spaces = ["sh", "-c", f'echo 0 >{group}/cgroup.procs; exec "$@"', "sh", *spaces, "-C"]
            self.outer = subprocess.Popen(
                [*spaces, sys.executable, f"{HERE}/boot.py", self.name, self.lab.dir],
                stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, text=True, start_new_session=True)
            log.close()
            if self.outer.stdout.readline() != "up\n":
                raise RuntimeError(f"{self.name} does not boot: see {self.lab.dir}/{self.name}.log")
            port, number = f"p-{self.name}", self.name[1:]
            run("ip", "link", "add", port, "type", "veth", "peer", "name", "eth0", "netns", str(self.outer.pid))
            run("ip", "link", "set", port, "master", "br0", "up")
            run("nsenter", "-t", str(self.outer.pid), "-n", "ip", "-batch", "-", input=f"""link set lo up
link set eth0 address 02:77:00:00:00:0{number}
addr add {NODES[self.name]}/24 dev eth0
link set eth0 up
""")
            self.tell("go")
            self.lab.note(self.name, "power", "on")

    def off(self):
        """Takes the power away: no goodbye on the network, and every process is gone when this returns."""
        with self.lock:
            if not self.outer:
                return
            run("ip", "link", "del", f"p-{self.name}", check=False)
            try:
                os.kill(self.pid, 9)
            except (RuntimeError, ProcessLookupError):
                pass  # it is shutting down
            self.outer.wait()
            self.outer = None
            self.lab.note(self.name, "power", "off")

    def tell(self, word):
        self.outer.stdin.write(word + "\n")
        self.outer.stdin.flush()

    def cable(self, plugged):
        run("ip", "link", "set", f"p-{self.name}", "up" if plugged else "down", check=False)

    def run(self, *argv, **more):
        env = {"PATH": "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME": "/root", "LC_ALL": "C.UTF-8", "TERM": "dumb"}
        return run("nsenter", "-t", str(self.pid), "-n", "-m", "-p", "-u", "-i", "-r", "-w", "--", *argv, env=env, **more)

    def processes(self, word):
        """Processes of this machine with the word in their command line, by the id that they have outside."""
        found = []
        space = os.readlink(f"/proc/{self.pid}/ns/pid")
        for p in os.listdir("/proc"):
            try:
                if p.isdigit() and os.readlink(f"/proc/{p}/ns/pid") == space:
                    with open(f"/proc/{p}/cmdline") as f:
                        if word in f.read().replace("\0", " "):
                            found.append(int(p))
            except OSError:
                continue
        return sorted(found)

    def restart_daemon(self):
        """As "systemctl restart": services are moved away first."""
        if self.lab.systemd:
            self.run("systemctl", "restart", "quorated")
            return
        with self.lock:
            main = [p for p in children(self.pid) if self.command(p).startswith("/usr/sbin/quorated")]
            os.kill(main[0], 15)
            while os.path.exists(f"/proc/{main[0]}"):
                time.sleep(0.02)
            time.sleep(0.2)
            self.tell("start")

    def shutdown(self):
        """As an administrator shuts a machine down, and switches it on again."""
        self.run("systemctl", "--no-block", "exit")
        self.outer.wait(120)
        self.lab.note(self.name, "power", "down")
        run("ip", "link", "del", f"p-{self.name}", check=False)
        self.outer = None
        self.on()

    @staticmethod
    def command(pid):
        try:
            with open(f"/proc/{pid}/cmdline") as f:
                return f.read()
        except OSError:
            return ""


class Lab:
    """The caller is in network, mount and process namespaces of its own; they end with it."""

    def __init__(self, folder: str, binaries: str, unpacked: str, size: int, fence_seconds: float) -> None:
        self.unpacked = unpacked
        self.fence_seconds = fence_seconds  # how long the power switch takes to switch a machine off
        self.dir, self.systemd, self.recovered = folder, False, lambda victim: True
        self.containers = False  # whether each machine gets control groups of its own, as it does for systemd
        self.before_boot = lambda name: None  # called when the power switch is about to switch a machine on
        common = f"{folder}/common"
        os.makedirs(f"{common}/fence")
        os.makedirs(f"{folder}/disks")
        shutil.copytree(f"{HERE}/agents", f"{common}/agents")
        with open(f"{common}/fence/fence_lab", "w") as f:
            f.write("#!/bin/sh\nexec /usr/libexec/quorate/quorate-lab fence-agent \"$@\"\n")
        os.chmod(f"{common}/fence/fence_lab", 0o755)
        open(f"{common}/ledger", "w").close()
        os.chmod(f"{common}/ledger", 0o666)
        # One disk that all machines see, as a storage network gives it.
        with open(f"{folder}/image", "wb") as f:
            f.truncate(256 << 20)
        run("mkfs.ext4", "-q", f"{folder}/image")
        loop = run("losetup", "-f", "--show", f"{folder}/image").strip()
        self.image = open(loop, "rb")  # it is there until this process ends, however it ends
        run("losetup", "-d", loop)
        os.symlink(loop, f"{folder}/shared-disk")
        run("ip", "-batch", "-", input=f"link set lo up\nlink add br0 address {BRIDGE} type bridge\nlink set br0 up\naddr add {CLIENT}/24 dev br0\n")
        self.nodes = {n: Machine(self, n) for n in list(NODES)[:size]}
        for n in self.nodes:
            self.install(n, binaries)
        self.door = socket.socket(socket.AF_UNIX)
        self.door.bind(f"{common}/power")
        self.door.listen(16)
        threading.Thread(target=self.serve, daemon=True).start()

    def install(self, n, binaries):
        """The product as its packages put it on the disk of a machine."""
        disk = f"{self.dir}/disks/{n}"
        tools, sbin = f"{disk}/usr/libexec/quorate", f"{disk}/usr/sbin"
        noted = f"{disk}/usr/lib/ocf/resource.d/noted"
        for d in (tools, sbin, noted, f"{disk}/etc/quorate", f"{disk}/var/lib/quorate"):
            os.makedirs(d)
        for f in ("crm", "quorated", "quorate-lab"):
            shutil.copy(f"{binaries}/{f}", tools)
        for f in os.listdir(binaries):
            if os.path.islink(f"{binaries}/{f}"):
                os.symlink("crm", f"{tools}/{f}")
                os.symlink(f"/usr/libexec/quorate/{f}", f"{sbin}/{f}")
        for f in ("crm", "quorated"):
            os.symlink(f"/usr/libexec/quorate/{f}", f"{sbin}/{f}")
        kinds = set(os.listdir(f"{HERE}/agents"))
        for provider in ("heartbeat", "pacemaker"):
            if os.path.isdir(folder := f"/usr/lib/ocf/resource.d/{provider}"):
                kinds |= set(os.listdir(folder))
        for kind in kinds:
            shutil.copy(f"{HERE}/noted", f"{noted}/{kind}")
        with open(f"{disk}/etc/quorate/quorated.toml", "w") as f:
            f.write('fence-dirs = ["/lab/fence"]\n')
        for file, line in (("passwd", "quorate:x:897:897::/var/lib/quorate:/usr/sbin/nologin"), ("group", "quorate:x:897:"), ("hosts", "")):
            with open(f"/etc/{file}") as f:
                text = f.read()
            if file == "hosts":
                text = "127.0.0.1 localhost\n" + "".join(f"{a} {n}\n" for n, a in NODES.items())
            elif "\nquorate:" not in text:
                text += line + "\n"
            with open(f"{disk}/etc/{file}", "w") as f:
                f.write(text)
        if not os.path.exists("/usr/sbin/modprobe"):  # Filesystem wants one; the kernel is that of the computer underneath
            os.symlink("/bin/true", f"{sbin}/modprobe")
        with open(f"{disk}/etc/hostname", "w") as f:
            f.write(n + "\n")

    def note(self, node, what, how):
        with open(f"{self.dir}/common/ledger", "a") as f:
            f.write("%.6f %s - %s %s\n" % (time.time(), node, what, how))

    def serve(self):
        while True:
            c, _ = self.door.accept()
            threading.Thread(target=self.answer, args=(c,), daemon=True).start()

    def answer(self, c):
        with c:
            words = c.makefile().readline().split()
            try:
                c.sendall((self.switch(*words) + "\n").encode())
            except Exception as e:
                c.sendall(f"error {e}\n".encode())

    def switch(self, what, node=""):
        """The power switch, in the words that the fence agent of quorate-lab speaks."""
        if what == "monitor":
            return "ok"
        m = self.nodes[node]
        if what == "status":
            return "on" if m.outer else "off"
        if what in ("off", "reboot"):
            self.note(node, "fence", what)
            time.sleep(self.fence_seconds)
            m.off()
        if what in ("on", "reboot"):
            threading.Thread(target=self.boot, args=(m,), daemon=True).start()
        return "ok"

    def boot(self, m):
        """A machine takes longer to boot than a service to be up again elsewhere, also where agents are slow."""
        try:
            self.patient(lambda: self.recovered(m.name), 60)
        except RuntimeError:
            pass
        self.before_boot(m.name)
        m.on()

    def form(self):
        """All machines on, and one cluster made of them as an administrator would."""
        for m in self.nodes.values():
            m.on()
        self.form_cluster("lab", list(self.nodes.values()))
        self.configure("primitive power stonith:fence_lab params socket=/lab/power pcmk_host_list=\"@NODES@\" op monitor interval=60s\n")

    def form_cluster(self, name: str, members: list[Machine]) -> None:
        first, *others = members
        self.patient(lambda: first.run("crm", "cluster", "init", "--name", name, "--link", f"lan={NODES[first.name]}"), 20)
        for m in others:
            token = self.patient(lambda: first.run("crm", "cluster", "token", "create", m.name), 20).strip()
            self.patient(lambda: m.run("crm", "cluster", "join", token, "--node", m.name, "--link", f"lan={NODES[m.name]}"), 20)

    def fill(self, text: str) -> str:
        """Puts the names and the number of the machines into a configuration."""
        for mark, value in (("@NODES@", " ".join(self.nodes)), ("@NODE_LIST@", ",".join(self.nodes)),
                            ("@SIZE@", str(len(self.nodes))), ("@PAIR@", str(len(self.nodes) == 2).lower())):
            text = text.replace(mark, value)
        return text

    def configure(self, text, how="update"):
        with open(f"{self.dir}/common/site.crm", "w") as f:
            f.write(self.fill(text))
        return self.any().run("crm", "configure", "load", how, "/lab/site.crm")

    def any(self, but=""):
        return next(m for m in self.nodes.values() if m.outer and m.name != but)

    @staticmethod
    def patient(ask, limit, every=0.1):
        """What ask returns, once it returns something without an error."""
        end = time.time() + limit
        while True:
            try:
                if (r := ask()) or r == "":
                    return r
                why = "no"
            except (RuntimeError, OSError, subprocess.TimeoutExpired) as e:
                why = e
            if time.time() > end:
                raise RuntimeError(f"waited {limit} s: {why}")
            time.sleep(every)

    def close(self):
        for m in self.nodes.values():
            m.off()
        if self.systemd or self.containers:
            for m in self.nodes.values():
                run("find", f"{cgroups()}/{os.path.basename(self.dir)}.{m.name}", "-depth", "-type", "d", "-exec", "rmdir", "{}", "+", check=False)
        self.image.close()
        run("ip", "link", "del", "br0", check=False)
