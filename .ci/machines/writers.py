"""Clients that write numbered rows all the time, and know which of them were acknowledged."""
import itertools
import random
import socket
import struct
import threading
import time
from dataclasses import dataclass

from machines import Failure, expect

ROW_BYTES = 10
# Seconds between two rows, and for which a client waits for an answer.
INTERVAL, ANSWER_TIMEOUT = 0.4, 3


def row(number: int) -> bytes:
    return b"%09d\n" % number


@dataclass(frozen=True)
class Ack:
    number: int
    server: str
    sent: float
    answered: float


class Writer:
    """Writes to each of its servers in a thread of its own, so that one which does not answer hides no other."""

    def __init__(self, name: str, servers: dict[str, str]) -> None:
        self.name, self.servers = name, servers  # the addresses by the names of the servers
        self.acks: list[Ack] = []
        self.last_error = ""
        self.numbers = itertools.count()
        self.stopped = threading.Event()
        self.threads: list[threading.Thread] = []

    def write(self, address: str, number: int) -> None:
        """Returns once the server has said that the row is on its disk; raises OSError otherwise."""
        raise NotImplementedError

    def read(self, address: str) -> bytes:
        raise NotImplementedError

    def start(self) -> None:
        self.stopped.clear()
        self.threads = [threading.Thread(target=self.keep_writing, args=[server], daemon=True) for server in self.servers]
        for thread in self.threads:
            thread.start()

    def stop(self) -> None:
        self.stopped.set()
        for thread in self.threads:
            thread.join()

    def keep_writing(self, server: str) -> None:
        while not self.stopped.wait(INTERVAL):
            number, sent = next(self.numbers), time.time()
            try:
                self.write(self.servers[server], number)
                self.acks.append(Ack(number, server, sent, time.time()))
            except OSError as e:
                self.last_error = f"{server}: {e}"

    def expect_ack(self, since: float) -> None:
        expect(self.acks and self.acks[-1].sent > since, f"the client of {self.name} gets no answer: {self.last_error}")

    def lost(self) -> set[int]:
        """The acknowledged rows that the server of the latest one does not have."""
        acks = list(self.acks)
        try:
            data = self.read(self.servers[acks[-1].server])
        except OSError as e:
            raise Failure(f"{self.name} cannot be read: {e}") from None
        stored = set(data.replace(b"\0", b"").splitlines(keepends=True))
        return {ack.number for ack in acks if row(ack.number) not in stored}

    def longest_gap(self, begin: float, end: float) -> float:
        times = sorted([begin, end, *(ack.answered for ack in self.acks if begin < ack.answered < end)])
        return max(after - before for before, after in itertools.pairwise(times))


class StoreWriter(Writer):
    """A client of guest/store."""

    def ask(self, address: str, line: bytes) -> bytes:
        with socket.create_connection((address, 7100), ANSWER_TIMEOUT) as server, server.makefile("rb") as answer:
            server.sendall(line)
            return answer.read()

    def write(self, address: str, number: int) -> None:
        if self.ask(address, row(number)) != b"ok\n":
            raise OSError("the row was not stored")

    def read(self, address: str) -> bytes:
        return self.ask(address, b"\n")


def words(*numbers: int) -> bytes:
    return struct.pack(f">{len(numbers)}I", *numbers)


def opaque(data: bytes) -> bytes:
    return words(len(data)) + data + b"\0" * (-len(data) % 4)


def take_opaque(data: bytes) -> bytes:
    return data[4:4 + int.from_bytes(data[:4], "big")]


class NFSWriter(Writer):
    """A client of NFS version 3 (RFC 1813) that needs no mount. Like a kernel, it keeps its file handle through a failover."""

    PORTMAP, NFS, MOUNT = 100000, 100003, 100005
    LAST_FRAGMENT, FILE_SYNC = 1 << 31, 2

    def __init__(self, address: str, export: str) -> None:
        super().__init__("NFS", {address: address})
        self.export, self.handle = export, b""

    def call(self, address: str, port: int, procedure: tuple[int, int, int], arguments: bytes) -> bytes:
        """Calls a procedure (program, version, number) as root, from a reserved port."""
        credentials = words(1) + opaque(words(0, 0, 0, 0, 0)) + words(0, 0)
        message = words(random.getrandbits(32), 0, 2, *procedure) + credentials + arguments
        with socket.create_connection((address, port), ANSWER_TIMEOUT, ("", random.randrange(600, 1024))) as server:
            server.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))  # the port is free again at once
            server.sendall(words(self.LAST_FRAGMENT | len(message)) + message)
            with server.makefile("rb") as answer:
                reply = answer.read(int.from_bytes(answer.read(4), "big") & ~self.LAST_FRAGMENT)
        if reply[8:24] != words(0, 0, 0, 0):
            raise OSError("the call was refused")
        return reply[24:]

    def nfs(self, address: str, number: int, arguments: bytes, port: int = 2049, program: int = NFS) -> bytes:
        reply = self.call(address, port, (program, 3, number), arguments)
        if reply[:4] != words(0):
            raise OSError(f"NFS error {int.from_bytes(reply[:4], 'big')}")
        return reply[4:]

    def create(self, address: str) -> bytes:
        port = self.call(address, 111, (self.PORTMAP, 2, 3), words(self.MOUNT, 3, socket.IPPROTO_TCP, 0))
        folder = take_opaque(self.nfs(address, 1, opaque(self.export.encode()), int.from_bytes(port, "big"), self.MOUNT))
        unchecked_with_mode = words(0, 1, 0o644, 0, 0, 0, 0, 0)
        return take_opaque(self.nfs(address, 8, opaque(folder) + opaque(b"rows") + unchecked_with_mode)[4:])

    def write(self, address: str, number: int) -> None:
        self.handle = self.handle or self.create(address)
        self.nfs(address, 7, opaque(self.handle) + words(0, number * ROW_BYTES, ROW_BYTES, self.FILE_SYNC) + opaque(row(number)))

    def read(self, address: str) -> bytes:
        data = b""
        while True:
            reply = self.nfs(address, 6, opaque(self.handle) + words(0, len(data), 8192))
            reply = reply[88 if reply[3] else 4:]  # the attributes of the file, if they follow
            data += take_opaque(reply[8:])
            if reply[7]:  # the end of the file
                return data
