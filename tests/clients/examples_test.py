"""The manual's first programs on `orrery dev --secure`: examples_test.py ORRERY FOLDER python|go|rust

Each request must add 10 exactly once, although it is sent twice, competes with others, and a store is killed meanwhile. The
Python program also loses each of its replies in turn. The others ask PD for the stores, so no relay can stand in between.
FOLDER is that of clients_test.py, and the exit code is 77 if a toolchain or a package is missing.
"""
import concurrent.futures
import contextlib
import pathlib
import re
import select
import signal
import socket
import sys
import tempfile
import threading
import tomllib
import unittest

from clients_test import HERE, compile_program, prepare, rust_program, skip

sys.path.insert(0, str(HERE.parents[1] / "ci" / "tools"))
from clusters import PATIENCE_SECONDS, DevCluster  # noqa: E402
from common import ROOT, capture  # noqa: E402
from redis_apps import Libraries, Unavailable  # noqa: E402

ORRERY, FOLDER = (pathlib.Path(word).resolve() for word in sys.argv[1:3])
LANGUAGE = sys.argv[3]
EXAMPLE = ROOT / "examples" / LANGUAGE


def python_example():
    try:
        return [Libraries(FOLDER).command("check_redis_py.py")[0], EXAMPLE / "deposit.py"]
    except Unavailable as reason:
        skip(str(reason))


def go_example():
    prepare(["go", "mod", "download"], "no Go packages, or too old a Go", cwd=EXAMPLE)
    compile_program(["go", "build", "-o", FOLDER / "deposit-go", "."], "Go", cwd=EXAMPLE)
    return [FOLDER / "deposit-go"]


def rust_example():
    ours, tested = (tomllib.loads((folder / "Cargo.toml").read_text())["dependencies"] for folder in (EXAMPLE, HERE / "rust"))
    assert ours.items() <= tested.items(), "the example is built with other dependencies than it declares"
    (program,), _ = rust_program(FOLDER)
    return [program.with_name("deposit")]


class Relay:
    """Passes one connection on to `port`, and closes it in place of passing on the server's `lost`th piece of data."""

    def __init__(self, port, lost):
        self._listener = socket.create_server(("127.0.0.1", 0))
        self.address = f"127.0.0.1:{self._listener.getsockname()[1]}"
        self.has_cut = False
        threading.Thread(target=self._serve, args=(port, lost), daemon=True).start()

    def _serve(self, port, lost):
        with self._listener:
            client = self._listener.accept()[0]
        with client, socket.create_connection(("127.0.0.1", port)) as server, contextlib.suppress(ConnectionError):
            while True:
                source = select.select([client, server], [], [])[0][0]
                if not (data := source.recv(1 << 16)):
                    return
                lost -= source is server
                if lost == 0:
                    self.has_cut = True
                    return
                (client if source is server else server).sendall(data)


class Deposits(unittest.TestCase):
    def setUp(self):
        folder = self.enterContext(tempfile.TemporaryDirectory(prefix="orrery_examples_"))
        self.cluster = self.enterContext(DevCluster(folder, orrery=ORRERY, more=["--secure"], tikv=True, redis=True))
        self.addresses = self.cluster.redis_addresses() if LANGUAGE == "python" else self.cluster.pd_for("transactional")

    def deposit(self, request, addresses=None):
        """The balance that the program prints."""
        done = capture([*PROGRAM, addresses or self.addresses, self.cluster.folder / "certs", request], 2 * PATIENCE_SECONDS)
        self.assertEqual(done.exit_code, 0, done.output + done.errors)
        (balance,) = re.findall(r"^balance (\d+)$", done.output, re.MULTILINE)
        return int(balance)

    def test_each_request_counts_once(self):
        self.assertEqual([self.deposit(request) for request in ("a", "a", "b", "a")], [10, 10, 20, 20])
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            deposits = [pool.submit(self.deposit, number // 2) for number in range(16)]
            deposits[0].result()
            self.cluster.signal(1, signal.SIGKILL)  # `orrery dev` starts it again.
            self.assertEqual(max(deposit.result() for deposit in deposits), 100)
        self.assertEqual(self.deposit("a"), 100)


class LostReplies(Deposits):
    def test_each_request_counts_once(self):
        for lost in range(1, 50):
            relay = Relay(self.cluster.redis_port(1), lost)
            self.assertEqual(self.deposit(lost, f"{relay.address},{self.addresses}"), 10 * lost)
            if not relay.has_cut:
                break
        self.assertTrue(4 < lost < 49, lost)  # At least the replies to the handshake, WATCH, MGET and EXEC.


if __name__ == "__main__":
    FOLDER.mkdir(parents=True, exist_ok=True)
    PROGRAM = {"python": python_example, "go": go_example, "rust": rust_example}[LANGUAGE]()
    unittest.main(argv=[sys.argv[0], "Deposits", *["LostReplies"] * (LANGUAGE == "python")], verbosity=2)
