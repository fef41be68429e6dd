"""Commands whose answers are lost on the way: none acts twice, and none exits with 3 after it has had an effect."""

import contextlib
import socket
import threading

from cluster_case import ORRERY, ClusterCase, main
from common import capture, free_ports

UNKNOWN = 4
HELLO_BYTES, HEADER_BYTES = 44, 9  # runtime/real/net/frame.h
CALL_ID, METHOD_OR_CODE = slice(11, 27), slice(27, 29)  # runtime/rpc/rpc_frame.h, after the header.
CHANGE_MEMBERS, TRANSFER_LEADER, SPLIT, CHANGE_REGION, FENCE = 35, 36, 40, 73, 323  # api/methods.h


class Relay:
    """Stands before the stores, and drops the answers to clients that `drops(method, is_ok)` chooses."""

    def __init__(self):
        self.drops = lambda method, is_ok: False

    def serve(self, listener, target):
        with contextlib.suppress(OSError):
            while True:
                near = listener.accept()[0]
                with contextlib.suppress(OSError):
                    far = socket.create_connection(("127.0.0.1", target))
                    calls = {}
                    for ends in ((near, far, calls, True), (far, near, calls, False)):
                        threading.Thread(target=self.copy, args=ends, daemon=True).start()

    def copy(self, source, sink, calls, are_requests):
        with contextlib.suppress(OSError), source, source.makefile("rb") as frames:
            hello = frames.read(HELLO_BYTES)
            is_client = are_requests and hello[31:32] >= b"\x80"
            sink.sendall(hello)
            while len(frame := frames.read(HEADER_BYTES)) == HEADER_BYTES:
                frame += frames.read(int.from_bytes(frame[:4], "little"))
                number = int.from_bytes(frame[METHOD_OR_CODE], "little")
                if is_client:
                    calls[frame[CALL_ID]] = number
                if are_requests or frame[CALL_ID] not in calls or not self.drops(calls[frame[CALL_ID]], number == 0):
                    sink.sendall(frame)
            sink.shutdown(socket.SHUT_RDWR)


class LostAnswers(ClusterCase):
    def setUp(self):
        super().setUp()
        self.relay = Relay()
        self.cluster = self.define(3, options=["--share", 3])
        first = free_ports(3)
        for store, table in self.cluster.tables.items():
            table["listen_address"] = f"127.0.0.1:{first + store - 1}"
            listener = self.enterContext(socket.create_server(("127.0.0.1", self.cluster.port(store))))
            threading.Thread(target=self.relay.serve, args=(listener, first + store - 1), daemon=True).start()
        self.cluster.write_config()
        self.cluster.found()

    def run_losing(self, rule, method, *words, skipped=0):
        """`rule(n, is_it)` says whether to drop an answer. `n` counts the successes of `method` before it, less `skipped`."""
        successes = -skipped

        def drops(answered, is_ok):
            nonlocal successes
            is_it = answered == method and is_ok
            successes += is_it
            return rule(successes - is_it, is_it)

        self.relay.drops = drops
        done = capture([ORRERY, *words, "-c", self.cluster.config, "--timeout", 10])
        self.relay.drops = lambda *_: False
        self.assertGreater(successes, 0, done.errors)
        return done

    def lose_first_answer(self, method, *words):
        return self.run_losing(lambda before, is_it: is_it and before == 0, method, *words)

    def lose_all_after(self, method, *words):
        return self.run_losing(lambda before, _: before > 0, method, *words)

    def test_a_split_happens_once(self):
        for key in "abcdefgh":
            self.orrery("kv", "put", key, "v" * 100)
        before = len(self.regions())
        region = self.cluster.ctl("region", "show", "--key", "a")["id"]
        done = self.lose_first_answer(CHANGE_REGION, "ctl", "region", "split", "--region", region)
        self.assertEqual(done.exit_code, UNKNOWN, done.errors)
        self.until("the split", lambda: len(self.regions()) == before + 1)
        done = self.lose_first_answer(SPLIT, "ctl", "region", "split", "--key", "x")
        self.assertEqual(done.exit_code, 0, done.errors)
        self.until("the second split", lambda: len(self.regions()) == before + 2)

    def test_a_change_of_members_is_not_denied_when_the_link_dies_after_it(self):
        follower = self.cluster.ctl("member", "list")["leader_store"] % 3 + 1
        for method, words in ((TRANSFER_LEADER, ["transfer", "--store", follower]),
                              (CHANGE_MEMBERS, ["remove", "--store", follower % 3 + 1])):
            done = self.lose_all_after(method, "ctl", "member", *words)
            self.assertEqual(done.exit_code, UNKNOWN, done.errors)
        self.assertEqual(len(self.cluster.ctl("member", "list")["members"]), 2)

    def test_an_import_is_not_denied_when_its_last_answer_is_lost(self):
        records = self.folder / "records.tsv"
        records.write_text("k\tv\n")
        load = ["kv", "load", "--ingest", "--format", "tsv", records, "--prefix"]
        steps = []
        self.relay.drops = lambda method, is_ok: steps.append(method == FENCE and is_ok)
        self.orrery(*load, "a/")
        done = self.run_losing(lambda before, is_it: before + is_it > 0, FENCE, *load, "b/", skipped=sum(steps) - 1)
        self.assertEqual(done.exit_code, UNKNOWN, done.errors)
        self.assertEqual(self.orrery("kv", "get", "b/k").strip(), "v")


if __name__ == "__main__":
    main(overlap=True)
