"""ci/release in a small project, with the real CMake and cpack, and stand-ins for the programs that upload.

ci/kubernetes runs the code that builds the image, and the real Helm on the chart.
"""
import pathlib
import tempfile
import unittest

from common import ROOT, capture, must
from stand_ins import Project

BUILD_FILE = r"""cmake_minimum_required(VERSION 4.4)
project(orrery VERSION 1.2.3 LANGUAGES NONE)
execute_process(COMMAND git -C ${CMAKE_SOURCE_DIR} rev-parse --short=12 HEAD OUTPUT_VARIABLE id OUTPUT_STRIP_TRAILING_WHITESPACE)
file(GENERATE OUTPUT orrery CONTENT "#!/bin/sh\necho 'orrery 1.2.3 (commit ${id}, data format 1)'\n"
  FILE_PERMISSIONS OWNER_READ OWNER_WRITE OWNER_EXECUTE)
add_custom_target(orrery)
add_custom_target(orrery-sim)
install(PROGRAMS ${CMAKE_BINARY_DIR}/orrery DESTINATION bin)
set(CPACK_GENERATOR DEB)
set(CPACK_PACKAGE_CONTACT nobody)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
include(CPack)
"""
HELM = """
if words[0] == "package":
    pathlib.Path(words[-1], f"orrery-{words[3]}.tgz").write_text(pathlib.Path(words[1], "values.yaml").read_text())
"""
GH = """
if words[1] == "view":
    sys.exit(os.environ.get("GH_ERROR") or (0 if (folder / "released").exists() else "release not found"))
(folder / "released").touch()
"""


class Release(unittest.TestCase):
    def setUp(self):
        copied = {name: (ROOT / name).read_text() for name in ("CMakePresets.json", "deploy/helm/orrery/values.yaml")}
        self.project = Project(pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())),
                               {"CMakeLists.txt": BUILD_FILE, "CHANGELOG.md": "# Changelog\n\n## 1.2.3\n", **copied})
        for name, code in (("helm", HELM), ("gh", GH), ("skopeo", "")):
            self.project.stand_in(name, code)
        self.files = self.project.root / "build" / "dist" / "v1.2.3"

    def step(self, name, refusal=None, tag="v1.2.3", registry="ghcr.io/Owner", **variables):
        done = self.project.run("release", name, tag, "--registry", registry, **variables)
        self.assertEqual(done.exit_code, int(refusal is not None), done.output + done.errors)
        self.assertIn(refusal or "", done.output)

    def test_only_the_unchanged_sources_of_the_version_s_tag_are_released(self):
        self.step("package", "there is no tag v1.2.3")
        self.step("package", "the tag must be v1.2.3", tag="v1.2.4")
        self.project.git("tag", "-a", "-m", "a release", "v1.2.3")
        self.step("chart", "needs --registry", registry="https://ghcr.io")
        (self.project.root / "new.cc").touch()
        self.step("package", "differs from v1.2.3 in new.cc")
        self.project.commit({"CHANGELOG.md": "# Changelog\n\n## Unreleased\n"})
        self.step("package", "is on another commit")
        self.project.git("tag", "-f", "v1.2.3")
        self.step("check", "CHANGELOG.md has no section")

    def test_a_complete_release_is_published_once(self):
        self.project.git("tag", "v1.2.3")
        self.step("package")
        (package,) = self.files.glob("orrery_1.2.3_*_*.deb")
        self.assertIn("usr/bin/orrery", must(["dpkg-deb", "--contents", package], "dpkg-deb"))
        package = package.rename(self.files / "orrery_1.2.3_debian12_amd64.deb")  # Whichever system this is.
        self.step("publish", "one package for Debian 13")
        (self.files / "orrery_1.2.3_debian13_amd64.deb").write_bytes(package.read_bytes())
        self.step("chart")
        self.assertIn('  repository: "ghcr.io/owner/orrery"', (self.files / "orrery-1.2.3.tgz").read_text())
        self.step("checksums")
        self.step("publish", "run `ci/release image v1.2.3`")
        (self.files / "orrery-1.2.3-image.tar").write_text("an image")
        self.step("publish", "have changed since SHA256SUMS")
        self.step("checksums")
        self.assertEqual(capture(["sha256sum", "--check", "SHA256SUMS"], cwd=self.files).output.count(": OK"), 4)
        self.assertEqual([call[:2] for call in self.project.take_calls()], [["helm", "package"]])

        for error in ("HTTP 502: Bad Gateway", "HTTP 404: Not Found", "gh: To use GitHub CLI, set the GH_TOKEN variable"):
            self.step("publish", f"nothing is uploaded: {error}", GH_ERROR=error)
            self.assertEqual([call[:3] for call in self.project.take_calls()], [["gh", "release", "view"]])

        self.step("publish")
        _, image, chart, release = self.project.take_calls()
        self.assertEqual((image[-1], chart[-1]), ("docker://ghcr.io/owner/orrery:1.2.3", "oci://ghcr.io/owner/charts"))
        self.assertCountEqual(release[-5:], map(str, self.files.iterdir()))
        self.step("publish", "already released")
        self.assertEqual(len(self.project.take_calls()), 1)

        self.project.commit({})
        self.project.git("tag", "-f", "v1.2.3")
        self.step("package", "the program is not that of v1.2.3", ORRERY_NO_BUILD="1")


if __name__ == "__main__":
    unittest.main()
