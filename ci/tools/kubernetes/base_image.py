"""Makes the root file system that stands in for Debian's image, which would need a registry."""

import hashlib
import os
import pathlib
import platform

from common import BUILD, must, say
from kubernetes.tools import as_root

# Its mounts end with the namespace. Without sources, the container file's apt needs no network.
SCRIPT = """
root=$(mktemp -d "$1.XXXXXX")
trap 'rm -rf --one-file-system "$root"' EXIT
chmod 755 "$root"
unshare --mount --pid --fork debootstrap --variant=minbase --include="$2" "$3" "$root"
rm -rf "$root"/etc/apt/sources.list "$root"/var/cache/apt/* "$root"/var/lib/apt/lists/* "$root"/dev/* "$root"/usr/share/locale/*
tar -C "$root" --numeric-owner -cf "$1" .
chown "$4" "$1"
"""


def dependencies(package: pathlib.Path) -> list[str]:
    """debootstrap knows neither alternatives nor virtual packages, so they are resolved as they are on this system."""
    providers = {}
    for line in must(["dpkg-query", "--show", "--showformat=${Provides}, ${Package}\n"], "dpkg-query").splitlines():
        names = [entry.split()[0] for entry in line.split(",") if entry.strip()]
        providers.update(dict.fromkeys(names, names[-1]))
    found = set()
    for need in must(["dpkg-deb", "--field", package, "Depends"], "dpkg-deb").split(","):
        choices = [choice.split()[0] for choice in need.split("|")]
        found.add(next((providers[name] for name in choices if name in providers), choices[0]))
    return sorted(found)


def make_base(package: pathlib.Path) -> pathlib.Path:
    """A tar file of this system's release with what the package depends on. It is kept for later calls. Needs root or sudo."""
    release, included = platform.freedesktop_os_release()["VERSION_CODENAME"], ",".join(dependencies(package))
    base = BUILD / "tools" / f"{release}-{hashlib.sha256(included.encode()).hexdigest()[:12]}.tar"
    if not base.exists():
        say(f"running debootstrap for {release}, which takes a few minutes once")
        base.parent.mkdir(parents=True, exist_ok=True)
        unfinished = base.with_suffix(".new")
        must(as_root(["sh", "-euc", SCRIPT, "sh", unfinished, included, release, os.getuid()]), "debootstrap", timeout=3600)
        unfinished.rename(base)
    return base
