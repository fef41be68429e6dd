"""Clients of TiKV's protocol that mean no good, against a real store: others are served all the while, and the process keeps
within its memory."""
import itertools
import resource
import socket
import struct
import time

import harness
import http2
from harness import Cluster, free_ports
from http2 import ACK, CONTINUATION, DATA, END_HEADERS, HEADERS, PING, RST_STREAM, SETTINGS, WINDOW_UPDATE, frame

CONNECTIONS_MAX = 4096  # api/protocol/grpc/grpc_door.h
REFLECTION = "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo"
LARGE_FILE = b"api/proto/kvrpcpb.proto"


def silent(port):
    """More connections than the door has, half of which do not even say what they speak."""
    peers = []
    for i in range(CONNECTIONS_MAX + 500):
        peers.append(http2.connect(port, http2.PREFACE + http2.settings() if i % 2 else b"PR"))
    yield peers


def endless_headers(port):
    """One header block that goes on and on."""
    peer = http2.connect(port)
    block = http2.request("/grpc.health.v1.Health/Check")
    http2.send(peer, frame(HEADERS, 0, 1, block))
    line = frame(CONTINUATION, 0, 1, http2.field(b"x", b"y" * 1000) * 15)
    assert not all(http2.send(peer, line) for _ in range(20_000)) or http2.ended(peer), "300 MB of headers are taken"
    yield [peer]


def header_bomb(port):
    """A few bytes that stand for many: a large field is kept in the table, and named again and again."""
    peer = http2.connect(port)
    block = http2.request("/grpc.health.v1.Health/Check", http2.field(b"x", b"y" * 3900, kept=True)) + b"\xbe" * 12_000
    http2.send(peer, frame(HEADERS, END_HEADERS, 1, block))
    assert http2.ended(peer), "48 MB of headers are taken"
    yield [peer]


def slow_reader(port):
    """Asks for much and takes nothing, with a window that would let everything through."""
    peer = http2.connect(port, http2.PREFACE + http2.settings(initial_window_size=2**31 - 1))
    http2.send(peer, frame(WINDOW_UPDATE, 0, 0, struct.pack(">I", 2**31 - 1 - 65535)))
    peer.recv(100)
    http2.send(peer, frame(SETTINGS, ACK))  # From now on it may send two megabytes that nobody has answered.
    http2.send(peer, frame(HEADERS, END_HEADERS, 1, http2.request(REFLECTION)))
    wish = http2.message(b"\x1a" + bytes([len(LARGE_FILE)]) + LARGE_FILE)
    for _ in range(300):
        http2.send(peer, frame(DATA, 0, 1, wish * 100))
    # To read would be to take answers. Only a send shows that the server has hung up, which it does after 30 s.
    end = time.monotonic() + 30 + http2.PATIENCE_SECONDS
    while http2.send(peer, frame(DATA, 0, 1, wish)):
        assert time.monotonic() < end, "half a gigabyte of answers waits for a client that reads nothing"
        time.sleep(0.5)
    yield [peer]


def shut_windows(port):
    """Asks for answers and never opens its window for them."""
    peers = [http2.connect(port, http2.PREFACE + http2.settings(initial_window_size=0)) for _ in range(50)]
    for peer in peers:
        http2.send(peer, b"".join(http2.ask(stream, "/grpc.health.v1.Health/Check") for stream in range(1, 1001, 2)))
    yield peers


def windows_beyond(port):
    """Opens a window beyond what HTTP/2 allows, and sends more than it may."""
    peer = http2.connect(port)
    http2.send(peer, frame(WINDOW_UPDATE, 0, 0, struct.pack(">I", 2**31 - 1)))
    assert http2.ended(peer), "a window of more than 2^31 - 1"
    flood = http2.connect(port)
    http2.send(flood, frame(HEADERS, END_HEADERS, 1, http2.request("/pdpb.PD/GetRegion")))
    http2.send(flood, frame(DATA, 0, 1, struct.pack(">BI", 0, 60 << 20)))
    piece = frame(DATA, 0, 1, bytes(16384)) * 64
    for _ in range(300):
        http2.send(flood, piece)
    yield [peer, flood]


def many_streams(port):
    """Ten thousand calls at a time, none of which asks anything."""
    peer = http2.connect(port)
    block = http2.request("/tikvpb.Tikv/BatchCommands")
    for stream in range(1, 20_001, 2):
        http2.send(peer, frame(HEADERS, END_HEADERS, stream, block))
    yield [peer]


def given_up(port):
    """Calls that are given up as soon as they are made."""
    peer = http2.connect(port)
    peer.settimeout(5)
    for first in range(1, 200_001, 2000):
        both = b"".join(http2.ask(stream, "/grpc.health.v1.Health/Check") + frame(RST_STREAM, 0, stream, bytes(4))
                        for stream in range(first, first + 2000, 2))
        if not http2.send(peer, both):
            break
    yield [peer]


def pings(port):
    """Asks for signs of life, and reads none."""
    peer = http2.connect(port)
    peer.settimeout(5)
    for _ in range(3000):
        if not http2.send(peer, frame(PING, payload=bytes(8)) * 1000):
            break
    yield [peer]


ATTACKS = [silent, endless_headers, header_bomb, slow_reader, shut_windows, windows_beyond, many_streams, given_up, pings]


class HostileClients(Cluster):
    STORES = 1
    placement = True

    def setUp(self):
        super().setUp()
        limits = resource.getrlimit(resource.RLIMIT_NOFILE)
        resource.setrlimit(resource.RLIMIT_NOFILE, (limits[1], limits[1]))
        self.tikv, self.pd = free_ports(2)
        with open(self.config, "a") as config:
            config.write(f'tikv_address = "127.0.0.1:{self.tikv}"\npd_address = "127.0.0.1:{self.pd}"\n')
        self.start(1, "--new")
        self.ok("ctl", "init", "-c", self.config)
        self.await_true(lambda: http2.is_served(self.pd), "nobody is served")

    def memory_mb(self):
        return self.cluster.memory(1) >> 20

    def test_attacks(self):
        calm = self.memory_mb()
        for attack, port in itertools.product(ATTACKS, (self.tikv, self.pd)):
            with self.subTest(attack=attack.__name__, door="tikv" if port == self.tikv else "pd"):
                began = time.monotonic()
                for peers in attack(port):
                    self.assertTrue(http2.is_served(port), "others are not served")
                    used = self.memory_mb() - calm
                    self.assertLess(used, 600, "MB more than before")
                    for peer in peers:
                        peer.close()
                print(f"  {attack.__name__}: {used} MB more, {time.monotonic() - began:.1f} s", flush=True)
                self.assert_alive(1)
        self.put("k", "v")
        self.assertEqual(self.get("k"), "v")

    def test_other_protocols(self):
        """The answer that each has for it, and a line in the log."""
        for said, answer, words in [(b"GET / HTTP/1.1\r\nConnection: close\r\n\r\n", b"this address serves gRPC", "is not gRPC"),
                                    (bytes.fromhex("16030100c8010000c40303") + bytes(60), b"\x15\x03\x01\0\x02\x02\x28",
                                     "attempted TLS"),
                                    (b"SSH-2.0-OpenSSH_9.2\r\n", b"HTTP/1.1 400 Bad Request", "SSH-2.0")]:
            with socket.create_connection(("127.0.0.1", self.tikv), timeout=harness.PATIENCE_SECONDS) as peer:
                peer.sendall(said)
                heard = b""
                while more := peer.recv(4096):
                    heard += more
            self.assertIn(answer, heard)
            self.assertIn(words, self.log(1))
        self.assertTrue(http2.is_served(self.tikv))


if __name__ == "__main__":
    harness.main(__name__)
