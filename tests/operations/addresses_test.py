"""Host names and addresses of real stores: shared, silent and local names, moves, and ports that others cannot reach.

names.c gives each process its own view of the names. Each machine is an address of the loopback."""

import json
import os
import socket
from pathlib import Path

from cluster_case import ORRERY, main
from common import must
from joining_test import UNAVAILABLE, JoiningCase, page


class NamesCase(JoiningCase):
    def setUp(self) -> None:
        super().setUp()
        must(["cc", "-shared", "-fPIC", "-o", self.folder / "names.so", Path(__file__).with_name("names.c")], "cc")

    def view(self, names: str) -> dict[str, str]:
        """Returns the variables of a process that sees `names`, as names.c describes them."""
        return {"LD_PRELOAD": str(self.folder / "names.so"), "TEST_NAMES": names,
                "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"}

    def boot_as(self, machine: int, name: str, names: str, *words: str) -> None:
        """Starts a store that advertises `name` and listens on its machine's address."""
        self.data(machine).mkdir(exist_ok=True)
        self.launch(machine, [ORRERY, "store", "--join", self.join, "--advertise", name, "--data-dir", self.data(machine),
                              "--listen-address", f"{self.hosts[machine]}:7700", "--share", 5, *words], **self.view(names))

    def found_three(self, names: str = "") -> None:
        for machine in range(3):
            self.boot(machine, **self.view(names))
        self.ctl("init")

    def problems(self, kind: str, names: str = "") -> list[str]:
        done = self.attempt("ctl", "health", "-o", "json", ORRERY_JOIN=self.join, **self.view(names))
        return [json.dumps(each) for each in json.loads(done.output or "{}").get("problems", []) if each["kind"] == kind]


class Names(NamesCase):
    def test_one_name_founds_one_cluster_and_lets_stores_join(self) -> None:
        self.join = "silent.test,db.test"
        three, four = (self.view(f"silent.test=silent db.test={','.join(reversed(self.hosts[:count]))}") for count in (3, 4))
        init = ["ctl", "init", "--endpoints", "db.test", "-o", "json", "--timeout"]
        for machine in range(2):
            self.boot(machine, **three)
        for machine in range(2):
            self.await_reason(machine, "no founded cluster")
        self.refused(UNAVAILABLE, [f"{self.hosts[2]}:7700 does not answer"], *init, 2, **three)
        self.boot(2, **three)
        first = self.attempt(*init, 60, **three)
        self.assertEqual(first.exit_code, 0, first.errors)

        self.boot(3, **four)  # Its own address comes first.
        again = self.attempt(*init, 60, **four)
        self.assertEqual(again.exit_code, 0, again.errors)
        self.join = self.hosts[0]
        self.assertEqual([self.id_of(machine) for machine in range(3)], [1, 2, 3])
        self.assertEqual(len(self.ctl("store", "list")), 4)

    def test_stores_that_start_at_new_addresses_find_each_other(self) -> None:
        self.found_three()
        for machine in range(3):
            self.halt(machine)
        self.hosts = self.claim_hosts(5)
        self.join = ",".join(self.hosts[:3])
        for machine in range(3):
            self.boot(machine)
        for machine in range(3):
            self.await_caught_up(machine)
        self.assertEqual([self.id_of(machine) for machine in range(3)], [1, 2, 3])

    def test_a_store_with_a_name_listens_on_both_families(self) -> None:
        try:
            with socket.create_server(("::1", 0), family=socket.AF_INET6) as free:
                port = free.getsockname()[1]
        except OSError:
            self.skipTest("this machine has no IPv6")
        closed = [word for kind in ("status", "redis", "tikv", "pd", "pd-raw", "pd-v2") for word in (f"--{kind}-address", "none")]
        self.join, view = f"db.test:{port}", self.view("db.test=::1")
        self.data(0).mkdir()
        command = [ORRERY, "store", "--join", self.join, "--advertise", self.join, "--data-dir", self.data(0), *closed]
        self.launch(0, command, **view)
        done = self.attempt("ctl", "init", "--endpoints", self.join, "--timeout", 60, **view)
        self.assertEqual(done.exit_code, 0, done.errors)
        self.join = f"127.0.0.1:{port}"
        self.assertEqual(len(self.ctl("store", "list")), 1)


class Checks(NamesCase):
    def test_a_name_that_only_its_machine_knows_gets_no_id(self) -> None:
        self.found_three()
        self.boot_as(3, "own.test", f"own.test={self.hosts[3]}")
        self.await_reason(3, "other stores cannot connect to --advertise own.test:7700")
        self.assertFalse((self.data(3) / "IDENT").exists())

    def test_a_store_that_returns_under_such_a_name_leads_nothing_and_is_reported(self) -> None:
        self.found_three()
        self.halt(2)
        names = f"own.test={self.hosts[2]}"
        self.boot_as(2, "own.test", names)
        self.until("it notices", lambda: "cannot connect to own.test:7700" in page(self.hosts[2], "/caught-up")[1])
        self.until("it leads nothing", lambda: json.loads(page(self.hosts[2], "/status")[1])["regions"]["led"] == 0)
        [problem] = self.problems("store_unreachable", names)
        self.assertIn("store 3 at own.test:7700", problem)

        self.halt(2)
        self.boot(2)
        self.await_caught_up(2)
        self.assertEqual(self.problems("store_unreachable"), [])

    def test_a_client_address_that_others_cannot_reach_is_reported(self) -> None:
        self.found_three()
        self.boot_as(3, self.hosts[3], "", "--tikv-address", "wrong.test:20160")
        self.until("health reports it", lambda: self.problems("client_address_unreachable"))
        [problem] = self.problems("client_address_unreachable")
        self.assertIn(f"tikv address of store {self.id_of(3)}, wrong.test:20160", problem)
        self.await_caught_up(3)


if __name__ == "__main__":
    main(overlap=True)
