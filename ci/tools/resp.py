"""The client of Redis' protocol, RESP2 and RESP3, that the tests and scripts share."""

import socket
import ssl
import time
from collections.abc import Iterable, Sequence
from typing import Any, NamedTuple

PATIENCE_SECONDS = 300  # Only ends a hang.
Command = str | Sequence[object]  # A str is split at white space.


class Error(str):
    """An error reply, with its leading "-"."""


class Frame(NamedTuple):
    """A reply as it was sent. `kind` is its first byte; a map's `value` has keys and values in turn, and a null's is None."""
    kind: str
    value: bytes | list[Frame] | None

    def plain(self) -> Any:
        """None, an int, a float, a str, an Error, or a list of these. Bytes that are not UTF-8 become surrogates."""
        if self.value is None:
            return None
        if isinstance(self.value, list):
            return [item.plain() for item in self.value]
        text = self.value.decode(errors="surrogateescape")
        if self.kind == "-":
            return Error("-" + text)
        return int(text) if self.kind == ":" else float(text) if self.kind == "," else text


def encode(*words: object) -> bytes:
    """One command. Words other than bytes are sent as their str()."""
    parts = [word if isinstance(word, bytes) else str(word).encode(errors="surrogateescape") for word in words]
    return b"*%d\r\n" % len(parts) + b"".join(b"$%d\r\n%s\r\n" % (len(part), part) for part in parts)


def words_of(command: Command) -> Sequence[object]:
    return command.split() if isinstance(command, str) else command


class Redis:
    """One connection to a port of the loopback; a context manager. Errors are replies; a lost connection raises OSError."""

    def __init__(self, port: int, tls: ssl.SSLContext | None = None, wait: bool = False, host: str = "127.0.0.1") -> None:
        """With `wait`, the server need not listen yet."""
        deadline = time.monotonic() + (PATIENCE_SECONDS if wait else 0)
        while True:
            try:
                self.socket = socket.create_connection((host, port), PATIENCE_SECONDS)
                break
            except ConnectionRefusedError:
                if time.monotonic() >= deadline:
                    raise
                time.sleep(0.02)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if tls:
            self.socket = tls.wrap_socket(self.socket)
        self.stream = self.socket.makefile("rb")

    def __enter__(self) -> Redis:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        self.stream.close()
        self.socket.close()

    def send(self, *words: object) -> None:
        self.socket.sendall(encode(*words))

    def read_frame(self) -> Frame:
        line = self.stream.readline()
        if not line.endswith(b"\r\n"):
            raise ConnectionError("the server closed the connection")
        kind, rest = chr(line[0]), line[1:-2]
        if kind in "+-:,#(":
            return Frame(kind, rest)
        if kind not in "_$=*%~>":
            raise ConnectionError(f"not a Redis reply: {line[:60]!r}")
        if kind == "_" or rest == b"-1":
            return Frame(kind, None)
        if kind in "$=":
            data = self.stream.read(int(rest) + 2)
            if data[int(rest):] != b"\r\n":
                raise ConnectionError(f"a string of {int(rest)} bytes is cut short or not terminated")
            return Frame(kind, data[:-2])
        return Frame(kind, [self.read_frame() for _ in range(int(rest) * (2 if kind == "%" else 1))])

    def read(self) -> Any:
        """The next reply or message, as Frame.plain() gives it."""
        return self.read_frame().plain()

    def __call__(self, *words: object) -> Any:
        self.send(*words)
        return self.read()

    def pipeline(self, commands: Sequence[Command]) -> list[Frame]:
        """Sends all commands before it reads a reply."""
        self.socket.sendall(b"".join(encode(*words_of(command)) for command in commands))
        return [self.read_frame() for _ in commands]


def ask(port: int, commands: Iterable[Command]) -> list[Any]:
    """The replies to commands that are sent one after the other, on a connection of their own."""
    with Redis(port) as redis:
        return [redis(*words_of(command)) for command in commands]


def answers(port: int, command: Command = "PING", reply: object = "PONG") -> bool:
    """Whether a server listens and gives this reply."""
    try:
        return ask(port, [command]) == [reply]
    except OSError:
        return False
