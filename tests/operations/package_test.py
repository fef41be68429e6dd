"""The Debian package, unpacked outside the checkout: its programs, its unit, and the example of Orrery::client."""

import re
import subprocess
import tomllib

from cluster_case import BUILD, ClusterCase, main
from common import ROOT, capture, free_ports, must, start, stop


class Package(ClusterCase):
    def test_everything_works_from_the_package(self):
        must(["cpack", "--config", BUILD / "CPackConfig.cmake", "-B", self.folder / "made"], "cpack", cwd=self.folder)
        (package,) = (self.folder / "made").glob("orrery_*.deb")
        self.assertIn("librocksdb", must(["dpkg-deb", "--field", package, "Depends"], "dpkg-deb"))
        must(["dpkg-deb", "--extract", package, self.folder], "dpkg-deb")
        prefix, port = self.folder / "usr", free_ports(6)
        for program in ("orrery", "orrery-sim"):
            sections = must(["readelf", "--sections", "--wide", prefix / "bin" / program], "readelf")
            self.assertEqual([name in sections for name in (".debug_info", ".symtab", ".gnu_debuglink")], [False, True, True])
            runtime = re.search(r"libstdc\+\+\S+ => (\S+)", must(["ldd", prefix / "bin" / program], "ldd"))[1]
            self.assertTrue(runtime.startswith((str(prefix), "/lib", "/usr/lib")), f"only this machine has {runtime}")
        (debug_package,) = (self.folder / "made").glob("orrery-dbgsym_*.ddeb")
        self.assertIn("usr/lib/debug/.build-id", must(["dpkg-deb", "--contents", debug_package], "dpkg-deb"))
        unit = "lib/systemd/system/orrery@.service"
        self.assertIn("ExecStart=/usr/bin/orrery store", (prefix / unit).read_text())
        self.assertIn("systemctl stop", must(["dpkg-deb", "--info", package, "prerm"], "dpkg-deb"))
        self.assertIn("purge", must(["dpkg-deb", "--info", package, "postrm"], "dpkg-deb"))
        self.assertIn("exec /usr/bin/orrery host", (prefix / "lib/systemd/system/orrery-host@.service").read_text())
        self.assertIn("Apache-2.0", (prefix / "share/doc/orrery/copyright").read_text())
        must(["cmake", "--install", BUILD / "deploy", "--prefix", self.folder / "opt"], "cmake --install")
        self.assertIn(f"ExecStart={self.folder}/opt/bin/orrery store", (self.folder / "opt" / unit).read_text())
        must([prefix / "bin/orrery-sim", "run", "--scenario", "quiet", "--seed", 1], "orrery-sim", cwd=self.folder)
        must(["cmake", "-S", prefix / "share/orrery/examples/cluster", "-B", "example", f"-DCMAKE_PREFIX_PATH={prefix}"],
             "cmake", cwd=self.folder)
        must(["cmake", "--build", "example"], "building the example", cwd=self.folder)
        dev = start([prefix / "bin/orrery", "dev", "--port", port, "--tikv-port", 0, "--redis-port", 0], cwd=self.folder,
                    stdout=subprocess.PIPE, text=True)
        self.addCleanup(dev.stdout.close)
        self.addCleanup(stop, dev)
        self.assertTrue(any("Ctrl-C" in line for line in dev.stdout))
        cluster = tomllib.loads((self.folder / "orrery-dev/cluster.toml").read_text())
        tickets = [self.folder / "example/tickets", cluster["cluster_id"], *(store["address"] for store in cluster["store"])]
        self.assertEqual(must(tickets, "tickets"), "8 sellers sold 20 seats\n")
        self.assertEqual(must(tickets, "tickets"), "8 sellers sold 20 seats, as before\n")
        self.assertIn("stores is empty", capture(tickets[:2]).errors)

    def test_the_scripts_keep_what_the_operator_has_made(self):
        def run(script, *words):
            text = re.sub(r"/(etc|var|run)/", rf"{self.folder}\g<0>", (ROOT / "deploy/debian" / script).read_text())
            stand_ins = "getent() { :; }; ldconfig() { :; }\n"
            must(["sh", "-c", stand_ins + text.replace("-o orrery -g orrery", ""), script, *words], script)

        settings, data = self.folder / "etc/orrery", self.folder / "var/lib/orrery"
        run("postinst", "configure")
        self.assertEqual([path.stat().st_mode & 0o777 for path in (settings, data)], [0o755, 0o700])
        for path in (settings, data):
            path.chmod(0o750)
            (path / "kept").touch()
        run("postinst", "configure", "0.2.0")
        self.assertEqual([path.stat().st_mode & 0o777 for path in (settings, data)], [0o750, 0o750])
        enabled = self.folder / "etc/systemd/system/multi-user.target.wants"
        enabled.mkdir(parents=True)
        for unit in ("orrery", "orrery@1", "orrery-host@db1", "other"):
            (enabled / f"{unit}.service").touch()
        for step in ("remove", "purge"):
            run("postrm", step)
        self.assertEqual([path.name for path in enabled.iterdir()], ["other.service"])
        self.assertTrue((settings / "kept").exists() and (data / "kept").exists())

    def test_the_shipped_cluster_files_are_valid(self):
        for path in ROOT.glob("deploy/*/cluster.toml"):
            refused = capture([BUILD / "orrery", "store", "--config", path, "--id", 9])
            self.assertRegex(refused.errors, re.escape(f"{path} lists no store 9"))


if __name__ == "__main__":
    main()
