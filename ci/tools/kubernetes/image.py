"""Builds images with buildah, which needs root but no container engine."""

import pathlib
import shutil

from common import ROOT, must

CONTAINERFILE = ROOT / "deploy" / "container" / "Containerfile"


def buildah(storage: pathlib.Path, *words: object) -> str:
    command = ["buildah", "--root", storage / "root", "--runroot", storage / "run", "--storage-driver", "vfs", *words]
    return str(must(command, f"buildah {words[0]}", timeout=1800)).strip()


def build_image(package: pathlib.Path, archive: pathlib.Path, name: str, storage: pathlib.Path,
                base: pathlib.Path | None = None, debian: str = "12", transport: str = "docker-archive") -> None:
    """Builds the container file from a finished package into `archive`. The folder `storage` is scratch space, and is removed.

    `base` is a tar file that stands in for Debian's image. With it, nothing is pulled."""
    shutil.rmtree(storage, ignore_errors=True)
    context = storage / "package"
    context.mkdir(parents=True)
    shutil.copy(package, context / "orrery.deb")
    if base:
        container = buildah(storage, "from", "scratch")
        buildah(storage, "add", container, base, "/")
        buildah(storage, "config", "--env", "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", container)
        buildah(storage, "commit", "--rm", container, f"docker.io/library/debian:{debian}-slim")
    buildah(storage, "bud", "--pull-never" if base else "--pull", "--isolation", "chroot", "--network", "host",
            "--build-arg", f"DEBIAN={debian}", "--build-context", f"package={context}", "-f", CONTAINERFILE, "-t", name, context)
    archive.unlink(missing_ok=True)
    buildah(storage, "push", name, f"{transport}:{archive}:{name}")
    shutil.rmtree(storage)


def build_pause_image(archive: pathlib.Path, name: str, storage: pathlib.Path) -> None:
    """The process that holds a pod's namespaces."""
    container = buildah(storage, "from", "scratch")
    buildah(storage, "copy", container, shutil.which("catatonit"), "/pause")
    buildah(storage, "config", "--entrypoint", '["/pause", "-P"]', "--user", "65535:65535", container)
    buildah(storage, "commit", "--rm", container, f"docker-archive:{archive}:{name}")
    shutil.rmtree(storage)
