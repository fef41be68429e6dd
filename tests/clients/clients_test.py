"""TiKV's own client libraries on a cluster of real processes: clients_test.py ORRERY FOLDER go|go-idle|python|rust|java

FOLDER keeps what is built or installed for the next run. Where the toolchain or its packages are not to be had, the test says
so and exits with 77, which counts as skipped; a program that does not compile fails.
The cluster splits its regions at 64 KiB, so the checks meet regions that split. Under the Go program
a store is killed, too; the Python libraries give up when a leader has gone. Then the Go program speaks TLS and compresses its
messages, while a store is stopped in good order. Last, on a cluster that is left in peace, its processes die in the middle of
commits, and ten of them move money at once. ci/test runs Go and Python; ci/nightly Rust, Java and go-idle, a client that does
nothing for two minutes.
"""
import contextlib
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time

HERE = pathlib.Path(__file__).resolve().parent
sys.path.append(str(HERE.parent / "bad_input"))  # Last: it has a redis_test.py too.
sys.path.append(str(HERE.parents[1] / "ci" / "tools"))
import pinned  # noqa: E402
from clusters import DevCluster, cluster_file, store_tables  # noqa: E402
from harness import make_certificates  # noqa: E402

PREPARE_SECONDS = 600
RUN_SECONDS = 300
SKIPPED = 77  # SKIP_RETURN_CODE in CMakeLists.txt.
# tikv-client 0.0.4 has no build for Python 3.14 or 3.15, and it expects asyncio to create an event loop unasked, which they do not.
TIKV_PYTHON = "python3.11"


def skip(why):
    print(f"skipped: {why}")
    sys.exit(SKIPPED)


def prepare(command, what, **options):
    """Runs something that needs packages from outside; without them there is no test."""
    try:
        done = subprocess.run(command, capture_output=True, text=True, timeout=PREPARE_SECONDS, **options)
    except (OSError, subprocess.TimeoutExpired) as error:
        skip(f"{what}: {error}")
    if done.returncode != 0:
        skip(f"{what}: {(done.stderr or done.stdout).strip()[-300:]}")


def compile_program(command, language, **options):
    """Its packages are there, so an error is ours."""
    if subprocess.run(command, **options).returncode != 0:
        sys.exit(f"the {language} program does not build")


def go_program(folder):
    if shutil.which("go") is None:
        skip("there is no Go here")
    if shutil.which("openssl") is None:
        skip("there is no openssl here to make certificates")
    prepare(["go", "mod", "download"], "no Go packages, or too old a Go", cwd=HERE / "go")
    compile_program(["go", "build", "-o", folder / "accept-go", "."], "Go", cwd=HERE / "go")
    return [folder / "accept-go", "-timeout", "20s"], [
        ("raw", ["-run", "^raw"]), ("transactional", ["-run", "^txn"]), ("API V2", ["-v2", "-run", "^raw|^txn_[^p]|^txn_pess"])]


def idle_go_program(folder):
    program, _ = go_program(folder)
    return program, [("transactional", ["-timeout", "120s", "-run", "^idle_"])]


def python_program(folder):
    python = folder / "python" / "bin" / "python"
    if not python.exists():
        # Debian's interpreter cannot install pip without a further package, so this interpreter's pip fills the environment.
        prepare([pinned.find(TIKV_PYTHON) or TIKV_PYTHON, "-m", "venv", "--without-pip", folder / "python"],
                f"no {TIKV_PYTHON}, which tikv-client needs")
    prepare([sys.executable, "-m", "pip", "--python", python, "install", "-q", "-r", HERE / "python" / "requirements.txt"],
            "no Python packages")
    return [python, HERE / "python" / "accept.py"], [("raw", ["-k", "raw"]), ("transactional", ["-k", "txn"])]


def rust_program(folder):
    if shutil.which("cargo") is None:
        skip("there is no Rust here")
    manifest = ["--locked", "--manifest-path", HERE / "rust" / "Cargo.toml"]
    prepare(["cargo", "fetch", "-q", *manifest], "no Rust packages, or too old a Rust")
    compile_program(["cargo", "build", "-q", "--release", *manifest, "--target-dir", folder / "rust"], "Rust")
    return [folder / "rust" / "release" / "accept-rust"], [("raw", ["raw"]), ("transactional", ["txn"])]


def java_program(folder):
    if shutil.which("java") is None or shutil.which("mvn") is None:
        skip("there is no Java or no Maven here")
    made = folder / "java"
    maven = ["mvn", "-q", "-B", "-f", HERE / "java" / "pom.xml", f"-Dfolder={made}"]
    prepare([*maven, "validate", "dependency:copy-dependencies", f"-DoutputDirectory={made}/lib"],
            "no Java packages, or too old a Java or Maven")
    compile_program([*maven, "package"], "Java")
    return ["java", "-cp", f"{made}/accept-java-1.jar:{made}/lib/*", "Accept"], [("raw", ["raw"]), ("transactional", ["txn"])]


PROGRAMS = {"go": go_program, "go-idle": idle_go_program, "python": python_program, "rust": rust_program, "java": java_program}


@contextlib.contextmanager
def dev_cluster(orrery, tls=False, redis=False):
    """Three stores. With `tls` clients and stores prove to each other who they are, by what is in the cluster's folder."""
    with tempfile.TemporaryDirectory(prefix="orrery_clients_") as folder:
        cluster = DevCluster(folder, orrery=orrery, more=["--split-bytes", 65536], tikv=True, redis=redis)
        if tls:
            make_certificates(folder)
            files = {"certificate": "certificate.pem", "key": "key.pem", "ca": "ca.pem"}
            settings = "[tls]\n" + "".join(f'{key} = "{folder}/{name}"\n' for key, name in files.items())
            tables = store_tables(3, ["tikv_address", "pd_address", "pd_raw_address"], pd=True)
            cluster.config.write_text(cluster_file(tables, settings + "[placement]\nsplit_bytes = 65536\n"))
        with cluster:
            yield cluster


def main():
    orrery, folder, language = os.path.abspath(sys.argv[1]), pathlib.Path(sys.argv[2]).resolve(), sys.argv[3]
    folder.mkdir(parents=True, exist_ok=True)
    program, runs = PROGRAMS[language](folder)
    with dev_cluster(orrery) as cluster:
        killer = threading.Timer(6, cluster.signal, [2, signal.SIGKILL])  # `orrery dev` starts it again.
        if language == "go":
            killer.start()
        ends = time.monotonic() + RUN_SECONDS
        codes = []
        for kind, words in runs:
            command = [*program, *words, cluster.pd_for(kind)]
            codes.append(subprocess.run(command, timeout=max(1, ends - time.monotonic())).returncode)
        killer.cancel()
    if language == "go":
        codes.append(run_with_tls(orrery, program))
        codes.append(run_processes(orrery, program))
    return int(any(codes))


def run_processes(orrery, program):
    """These checks take seconds. None depends on time, so their limit is only there to end one that hangs."""
    with dev_cluster(orrery) as cluster:
        checks = [subprocess.Popen([*program, "-timeout", "120s", "-run", name, cluster.pd_for("transactional")])
                  for name in ("^processes_that_die", "^processes_ten", "^calm_")]
        codes = [check.wait() for check in checks]
        # Last: it moves the safe point.
        return any([*codes, subprocess.run([*program, "-run", "^collect_", cluster.pd_for("transactional")]).returncode])


def run_with_tls(orrery, program):
    with dev_cluster(orrery, tls=True) as cluster:
        stopper = threading.Timer(3, cluster.signal, [1, signal.SIGTERM])
        stopper.start()
        codes = []
        for kind, what in (("raw", "^raw"), ("transactional", "^txn_[^p]")):
            command = [*program, "-tls", cluster.folder, "-gzip", "-run", what, cluster.pd_for(kind)]
            codes.append(subprocess.run(command, timeout=RUN_SECONDS).returncode)
        stopper.cancel()
    return int(any(codes))


if __name__ == "__main__":
    sys.exit(main())
