"""Clients that ask a service all the time, and know what it has confirmed."""
import socket, struct, threading, time, urllib.request

PATIENCE = 0.5


class Client:
    """Calls ask() until stopped. For stores, ask() writes row number n and returns whether it is confirmed."""
    every = 0.05
    replicas = 2  # machines beside the one that is asked

    def __init__(self, address):
        self.address, self.good, self.rows, self.ended = address, [], set(), threading.Event()
        self.connection, self.last, self.sure = None, "", 0
        self.thread = threading.Thread(target=self.loop, daemon=True)

    def start(self):
        self.thread.start()

    def loop(self):
        n = 0
        while not self.ended.is_set():
            n += 1
            try:
                if self.ask(n):
                    self.rows.add(n)
                    self.sure = time.time()
                self.good.append(time.time())
            except Exception as e:  # whatever it is, the service did not answer
                self.last = repr(e)
                self.hang_up()
            time.sleep(self.every)

    def hang_up(self):
        if self.connection:
            self.connection.close()
            self.connection = None

    def gap(self, begin, end):
        """The longest time without an answer between two moments."""
        times = [begin, *(t for t in self.good if begin < t < end), end]
        return max(b - a for a, b in zip(times, times[1:]))

    def lost(self):
        """Confirmed rows that are not there any more."""
        self.ended.set()
        self.thread.join()
        if not self.rows:
            return set()
        for left in reversed(range(20)):
            try:
                return self.rows - self.all()
            except Exception:
                self.hang_up()
                if not left:
                    raise
                time.sleep(0.5)

    def all(self):
        return self.rows


class Web(Client):
    def ask(self, n):
        with urllib.request.urlopen(f"http://{self.address}/", timeout=PATIENCE) as r:
            r.read()
        return False


class Lines(Client):
    """Over one connection, which is made anew after an error."""

    def open(self, port):
        if not self.connection:
            self.connection = socket.create_connection((self.address, port), PATIENCE)
            self.stream = self.connection.makefile("rb")
            return True
        return False


class PostgreSQL(Lines):
    """Speaks version 3 of PostgreSQL's protocol ("Message Flow" in its manual), as far as simple queries go."""

    def query(self, text):
        if self.open(5432):
            start = struct.pack("!i", 196608) + b"user\0postgres\0database\0postgres\0\0"
            self.connection.sendall(struct.pack("!i", len(start) + 4) + start)
            self.answer()
        text = text.encode() + b"\0"
        self.connection.sendall(b"Q" + struct.pack("!i", len(text) + 4) + text)
        return self.answer()

    def answer(self):
        rows, error = [], None
        while True:
            head = self.stream.read(5)
            if len(head) < 5:
                raise ConnectionError("closed")
            body = self.stream.read(struct.unpack("!i", head[1:])[0] - 4)
            if head[:1] == b"D":
                size = struct.unpack("!i", body[2:6])[0]
                rows.append(body[6:6 + size].decode())
            elif head[:1] == b"E":
                error = body.replace(b"\0", b" ").decode()
                if body.startswith(b"SFATAL"):
                    raise ConnectionError(error)
            elif head[:1] == b"Z":
                if error:
                    raise RuntimeError(error)
                return rows

    def ask(self, n):
        self.query(f"insert into rows values ({n})")
        return True

    def all(self):
        return {int(r) for r in self.query("select n from rows")}


class MariaDB(Lines):
    """Speaks the protocol of MySQL 4.1, as far as a user without a password and simple queries go."""

    def packet(self):
        head = self.stream.read(4)
        if len(head) < 4:
            raise ConnectionError("closed")
        body = self.stream.read(int.from_bytes(head[:3], "little"))
        if body[:1] == b"\xff":
            raise RuntimeError(body[3:].decode(errors="replace"))
        return body

    def query(self, text):
        if self.open(3306):
            self.packet()  # its greeting
            # protocol 4.1, secure connection, transactions; the greatest packet, a character set, no password
            login = struct.pack("<IIB23x", 0xA200, 1 << 24, 33) + b"app\0\0"
            self.connection.sendall(len(login).to_bytes(3, "little") + b"\1" + login)
            if self.packet()[:1] != b"\0":
                raise ConnectionError("wants another way of logging in")
        text = b"\3" + text.encode()
        self.connection.sendall(len(text).to_bytes(3, "little") + b"\0" + text)
        columns = self.packet()
        if columns[:1] == b"\0":
            return []
        while self.packet()[:1] != b"\xfe":  # what the columns are
            pass
        rows = []
        while (row := self.packet())[:1] != b"\xfe":
            rows.append(row[1:1 + row[0]].decode())
        return rows

    def ask(self, n):
        self.query(f"insert into test.t values ({n})")
        return True

    def all(self):
        return {int(r) for r in self.query("select n from test.t")}


class Redis(Lines):
    """A row counts as confirmed when all replicas have it; redis promises nothing for others."""

    def call(self, *words):
        self.open(6379)
        self.connection.sendall(b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(w), w) for w in (str(w).encode() for w in words)))
        return self.value()

    def value(self):
        line = self.stream.readline()
        if not line.endswith(b"\r\n"):
            raise ConnectionError("closed")
        kind, rest = line[:1], line[1:-2]
        if kind == b"-":
            raise RuntimeError(rest.decode())
        if kind == b"$":
            return self.stream.read(int(rest) + 2)[:-2]
        if kind == b"*":
            return [self.value() for _ in range(int(rest))]
        return int(rest) if kind == b":" else rest

    def ask(self, n):
        self.call("SADD", "rows", n)
        return self.call("WAIT", self.replicas, 200) == self.replicas

    def all(self):
        return {int(r) for r in self.call("SMEMBERS", "rows")}
