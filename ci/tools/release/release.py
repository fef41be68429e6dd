"""ci/release STEP TAG: the steps of a release, which .github/workflows/release.yml runs in this order.

  check      checks that the changelog has the version; every step checks that the checkout is TAG, and TAG the version
  package    builds the Debian package for this system, and the one with its debug information
  image      makes the container image from the package for Debian 12; needs buildah, and root
  chart      packs the Helm chart, which then names the image in --registry
  checksums  writes SHA256SUMS
  publish    pushes the image and the chart to --registry, and makes a release on GitHub; needs skopeo and gh

The files go to build/dist/TAG. Only `publish` uploads anything.
"""

import argparse
import hashlib
import json
import pathlib
import re
import shutil
import tempfile

import pinned
from campaigns.failures import system
from common import BUILD, ROOT, Failure, build, capture, must, run_main, say
from kubernetes.base_image import make_base
from kubernetes.image import build_image

DEBIAN_RELEASES = ("12", "13")  # The image is made of the first.
CHECKSUMS = "SHA256SUMS"


def checked_version(tag: str) -> str:
    """Fails unless the checkout holds exactly the sources of `tag`."""
    version = re.findall(r"^project\(orrery VERSION (\S+)", (ROOT / "CMakeLists.txt").read_text(), re.MULTILINE)[0]
    if tag != f"v{version}":
        raise Failure(f"CMakeLists.txt says that this is version {version}, so the tag must be v{version}, and not {tag}")
    tagged = capture(["git", "rev-parse", "-q", "--verify", f"refs/tags/{tag}^{{commit}}"]).output
    if not tagged:
        raise Failure(f"there is no tag {tag}: make it with `git tag {tag}`")
    if tagged != must(["git", "rev-parse", "HEAD"], "git rev-parse"):
        raise Failure(f"the tag {tag} is on another commit: run `git checkout {tag}`")
    if changed := must(["git", "status", "--porcelain"], "git status").splitlines():
        raise Failure(f"the checkout differs from {tag} in {changed[0][3:]}: commit, stash or remove what has changed")
    return str(version)


def helm_program() -> pathlib.Path:
    if found := pinned.find("helm"):
        return found
    raise Failure("there is no helm: install it, or micromamba, which this script then gets it with")


class Release:
    """The files of one tag. `registry` is where the image and the chart go, such as ghcr.io/OWNER."""

    def __init__(self, tag: str, registry: str) -> None:
        self.tag = tag
        self.version = checked_version(tag)
        self.folder = BUILD / "dist" / tag
        self.image = self.folder / f"orrery-{self.version}-image.tar"
        self.chart = self.folder / f"orrery-{self.version}.tgz"
        self._registry = registry.lower().rstrip("/")  # GitHub's names may have capitals, and those of images may not.

    @property
    def registry(self) -> str:
        if not re.fullmatch(r"[a-z0-9][a-z0-9.:/_-]*", self._registry) or "//" in self._registry:
            raise Failure("this step needs --registry with a host and a path, such as ghcr.io/OWNER")
        return self._registry

    def package_for(self, debian: str) -> pathlib.Path:
        found = sorted(self.folder.glob(f"orrery_{self.version}_debian{debian}_*.deb"))
        if len(found) != 1:
            raise Failure(f"{self.folder} must hold one package for Debian {debian}: run `ci/release package {self.tag}` there")
        return pathlib.Path(found[0])

    def make_package(self) -> pathlib.Path:
        programs = build("release", "orrery", "orrery-sim")
        commit = must(["git", "rev-parse", "HEAD"], "git rev-parse")[:12]
        if f" {self.version} (commit {commit}," not in (said := must([programs / "orrery", "--version"], "orrery --version")):
            raise Failure(f"the program is not that of {self.tag}: it says {said.strip()}")
        with tempfile.TemporaryDirectory(prefix="orrery_release_") as scratch:
            must(["cpack", "--config", programs / "CPackConfig.cmake", "-B", scratch], "cpack")
            (programs_package,) = pathlib.Path(scratch).glob("*.deb")
            for made in (*pathlib.Path(scratch).glob("*.ddeb"), programs_package):
                name, _, architecture = made.name.rpartition("_")
                moved = shutil.move(made, self.folder / f"{name}_{system()}_{architecture}")
            return pathlib.Path(moved)

    def make_image(self, bootstrap: bool) -> pathlib.Path:
        name, package = f"{self.registry}/orrery:{self.version}", self.package_for(DEBIAN_RELEASES[0])
        if bootstrap and system() != f"debian{DEBIAN_RELEASES[0]}":
            raise Failure(f"--bootstrap makes a base of this system, so it needs Debian {DEBIAN_RELEASES[0]}")
        with tempfile.TemporaryDirectory(prefix="orrery_release_") as scratch:
            build_image(package, self.image, name, pathlib.Path(scratch, "storage"), make_base(package) if bootstrap else None,
                        DEBIAN_RELEASES[0])
        return pathlib.Path(self.image)

    def make_chart(self) -> pathlib.Path:
        line = f"  repository: {json.dumps(f'{self.registry}/orrery')}"
        with tempfile.TemporaryDirectory(prefix="orrery_release_") as scratch:
            values = shutil.copytree(ROOT / "deploy" / "helm" / "orrery", pathlib.Path(scratch, "orrery")) / "values.yaml"
            text, count = re.subn(r'^  repository: ""', line, values.read_text(), flags=re.MULTILINE)
            if count != 1:
                raise Failure("the chart's values.yaml must have one empty `repository`, for the name of the image")
            values.write_text(text)
            must([helm_program(), "package", values.parent, "--version", self.version, "--app-version", self.version,
                  "--destination", self.folder], "helm package")
        return pathlib.Path(self.chart)

    def files(self) -> list[pathlib.Path]:
        return sorted(path for path in self.folder.iterdir() if path.name != CHECKSUMS)

    def checksums(self) -> str:
        """In the format of sha256sum."""
        lines = []
        for path in self.files():
            with path.open("rb") as file:
                lines.append(f"{hashlib.file_digest(file, 'sha256').hexdigest()}  {path.name}\n")
        return "".join(lines)

    def write_checksums(self) -> pathlib.Path:
        if not self.files():
            raise Failure(f"{self.folder} is empty: run `ci/release package {self.tag}` first")
        (self.folder / CHECKSUMS).write_text(self.checksums())
        return pathlib.Path(self.folder / CHECKSUMS)

    def check_changelog(self) -> None:
        if f"\n## {self.version}\n" not in (ROOT / "CHANGELOG.md").read_text():
            raise Failure(f"CHANGELOG.md has no section `## {self.version}`: rename `Unreleased`, commit, and move the tag")

    def publish(self) -> None:
        """Uploads nothing unless all files are there. The release on GitHub comes last, so that it names only what exists."""
        self.check_changelog()
        for debian in DEBIAN_RELEASES:
            self.package_for(debian)
        for step, path in (("image", self.image), ("chart", self.chart), ("checksums", self.folder / CHECKSUMS)):
            if not path.exists():
                raise Failure(f"{path.name} is missing: run `ci/release {step} {self.tag}`")
        if (self.folder / CHECKSUMS).read_text() != self.checksums():
            raise Failure(f"the files have changed since {CHECKSUMS} was written: run `ci/release checksums {self.tag}`")
        view = capture(["gh", "release", "view", self.tag])
        if view.exit_code == 0:
            raise Failure(f"{self.tag} is already released, and its files must not change: release another version")
        if "release not found" not in view.errors.splitlines():
            raise Failure(f"GitHub does not say whether {self.tag} is released, so nothing is uploaded: {view.errors.strip()}")
        image = f"{self.registry}/orrery:{self.version}"
        must(["skopeo", "copy", f"docker-archive:{self.image}", f"docker://{image}"], "pushing the image")
        must([helm_program(), "push", self.chart, f"oci://{self.registry}/charts"], "pushing the chart")
        notes = (f"The image is `{image}`, and the chart is `oci://{self.registry}/charts/orrery`. "
                 f"Check the downloads with `sha256sum --check --ignore-missing {CHECKSUMS}`. CHANGELOG.md lists the changes.")
        must(["gh", "release", "create", self.tag, "--verify-tag", "--title", f"Orrery {self.version}", "--notes", notes,
              *self.files(), self.folder / CHECKSUMS], "making the release")


def main() -> int:
    parser = argparse.ArgumentParser(prog="ci/release", description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("step", choices=("check", "package", "image", "chart", "checksums", "publish"), metavar="STEP")
    parser.add_argument("tag", metavar="TAG")
    parser.add_argument("--registry", default="", help="where the image and the chart go, such as ghcr.io/OWNER")
    parser.add_argument("--bootstrap", action="store_true", help="make the image's base with debootstrap, and pull nothing")
    arguments = parser.parse_args()
    release = Release(arguments.tag, arguments.registry)
    release.folder.mkdir(parents=True, exist_ok=True)
    if arguments.step == "check":
        release.check_changelog()
        say(f"{release.tag} can be released")
    elif arguments.step == "publish":
        release.publish()
        say(f"{release.tag} is released")
    else:
        steps = {"package": release.make_package, "image": lambda: release.make_image(arguments.bootstrap),
                 "chart": release.make_chart, "checksums": release.write_checksums}
        say(f"written: {steps[arguments.step]().relative_to(ROOT)}")
    return 0


if __name__ == "__main__":
    run_main("ci/release", main)
