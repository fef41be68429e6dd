"""Makes the Debian package that the container file installs."""

import pathlib
import re
import shutil
import tempfile

from common import ROOT, Failure, build, must

PROGRAMS = ("orrery", "orrery-sim")


def from_release_build(package: pathlib.Path) -> None:
    """The real package, as cpack makes it."""
    folder = build("release", *PROGRAMS)
    with tempfile.TemporaryDirectory(dir=package.parent) as scratch:
        must(["cpack", "--config", folder / "CPackConfig.cmake", "-B", scratch], "cpack", cwd=scratch)
        next(pathlib.Path(scratch).glob("*.deb")).rename(package)


def copy_runtime(program: pathlib.Path, folder: pathlib.Path) -> None:
    """Copies the C++ runtime that the program loads here, unless it is the distribution's. See cmake/cxx_runtime.cmake."""
    folder.mkdir(parents=True)
    for name, path in re.findall(r"(libstdc\+\+\S+|libgcc_s\S+) => (\S+)", must(["ldd", program], "ldd")):
        if not path.startswith(("/lib", "/usr/lib")):
            shutil.copy(path, folder / name)


def from_programs(programs: pathlib.Path, package: pathlib.Path) -> None:
    """A package with the real one's scripts and dependencies, but only the two programs and the scenarios."""
    if missing := [name for name in PROGRAMS if not (programs / name).is_file()]:
        raise Failure(f"--programs: {programs} has no {' and no '.join(missing)}")
    with tempfile.TemporaryDirectory(dir=package.parent) as scratch:
        root = pathlib.Path(scratch, "root")
        for folder in ("usr/bin", "DEBIAN", "../debian"):
            (root / folder).resolve().mkdir(parents=True)
        installed = [root / "usr" / "bin" / name for name in PROGRAMS]
        for program in installed:
            must(["strip", "--strip-debug", "-o", program, programs / program.name], f"copying {program.name}")
        copy_runtime(programs / PROGRAMS[0], root / "usr" / "lib" / "orrery")
        shutil.copytree(ROOT / "workloads" / "scenarios", root / "usr" / "share" / "orrery" / "scenarios")
        for script in ("postinst", "prerm", "postrm"):
            pathlib.Path(shutil.copy(ROOT / "deploy" / "debian" / script, root / "DEBIAN")).chmod(0o755)
        pathlib.Path(scratch, "debian", "control").touch()  # dpkg-shlibdeps insists on it.
        libraries = must(["dpkg-shlibdeps", "-O", *installed], "dpkg-shlibdeps", cwd=scratch).strip().partition("=")[2]
        others = re.findall(r'CPACK_DEBIAN_PACKAGE_DEPENDS "(.*)"', (ROOT / "deploy" / "CMakeLists.txt").read_text())
        architecture = must(["dpkg", "--print-architecture"], "dpkg").strip()
        (root / "DEBIAN" / "control").write_text(
            f"Package: orrery\nVersion: 0\nArchitecture: {architecture}\nMaintainer: The Orrery project\n"
            f"Depends: {', '.join([libraries, *others])}\nDescription: Programs under test\n")
        must(["dpkg-deb", "--root-owner-group", "-Znone", "--build", root, package], "dpkg-deb")
