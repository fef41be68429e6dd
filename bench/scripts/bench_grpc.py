"""A part of ci/bench: the CPU time of a store for a get over gRPC, beside nghttpd's for a file of as many bytes."""

import re
import statistics
import struct
import tomllib

from clusters import DevCluster
from common import BUILD, Failure, build, free_ports, fresh_folder, must, say, section, start, stop, table, write_result
from cpu_meter import cpu_seconds

VALUE = b"v" * 100
SHAPES = [(64, 1), (10, 10), (4, 100)]  # Connections, and calls under way in each.
ENTRIES = 16  # Of a message of BatchCommands.
MESSAGES = 4  # Of one call of it: h2load keeps no stream open.
CALLS_A_SECOND = 20000  # About what the slowest does: sizes the runs.


def varint(number):
    return bytes([number]) if number < 128 else bytes([number % 128 + 128]) + varint(number // 128)


def field(number, value):
    """Of protobuf: a number, or bytes."""
    if isinstance(value, int):
        return varint(number << 3) + varint(value)
    return varint(number << 3 | 2) + varint(len(value)) + value


def framed(message):
    return struct.pack(">BI", 0, len(message)) + message


def batches(entry):
    return framed(field(1, entry) * ENTRIES + field(2, bytes(range(ENTRIES)))) * MESSAGES


def cpu_us(pid, url, body, shape, calls, answer_bytes):
    """Of the server, for one call. Answers with fewer bytes are errors, which h2load would take for good."""
    before = cpu_seconds([pid])
    output = must(["h2load", "-n", calls, "-c", shape[0], "-m", shape[1], "-d", body, "-H", "content-type: application/grpc",
                   "-H", "te: trailers", url], "h2load", timeout=300)
    spent = cpu_seconds([pid]) - before
    if f" {calls} succeeded" not in output or int(re.search(r"\((\d+)\) data", output).group(1)) < calls * answer_bytes:
        raise Failure(f"{url} did not answer as it should:\n{output}")
    return spent / calls * 1e6


def measure(cluster, nghttpd, port, arguments):
    region = cluster.ctl("region", "list")[0]
    epoch = field(1, region["epoch"]["conf_ver"]) + field(2, region["epoch"]["version"])
    get = field(1, field(1, region["id"]) + field(2, epoch)) + field(2, b"key")
    answer = framed(field(3, VALUE))
    files = {"get": framed(get), "answer": answer, "gets": batches(field(13, get)), "empty": batches(field(255, field(1, 1)))}
    for name, content in files.items():
        (cluster.folder / name).write_bytes(content)
    store = f"http://{tomllib.loads(cluster.config.read_text())['store'][0]['tikv_address']}/tikvpb.Tikv"
    servers = {"orrery": (cluster.pid(1), f"{store}/RawGet"), "nghttpd": (nghttpd.pid, f"http://127.0.0.1:{port}/answer")}
    calls = int(arguments.seconds * CALLS_A_SECOND)
    entries = ENTRIES * MESSAGES
    rounds = {}
    for _ in range(arguments.rounds):
        for shape in SHAPES:
            for name, server in servers.items():
                rounds.setdefault(f"{name}/unary/{shape[0]}x{shape[1]}", []).append(
                    cpu_us(*server, cluster.folder / "get", shape, calls, len(answer)))
        for name, least in (("gets", len(VALUE)), ("empty", 1)):
            spent = cpu_us(cluster.pid(1), f"{store}/BatchCommands", cluster.folder / name, (4, 1), calls // 10, least * entries)
            rounds.setdefault(f"orrery/batched/{name}", []).append(spent / entries)
    return rounds


def against_nghttpd(arguments):
    section("building")
    build("release", "orrery")
    section(f"CPU time of one store for a raw get of {len(VALUE)} bytes; empty entries of a batch cost only the gRPC front end")
    with DevCluster(fresh_folder(BUILD / "bench" / "grpc"), stores=1, tikv=True) as cluster:
        port = free_ports(1)
        nghttpd = start(["/usr/sbin/nghttpd", "--no-tls", "--address", "127.0.0.1", "--htdocs", cluster.folder, "--trailer", "grpc-status: 0", port])
        cluster.await_regions()
        must([cluster.orrery, "kv", "put", "key", VALUE.decode(), "--config", cluster.config], "orrery kv put")
        rounds = measure(cluster, nghttpd, port, arguments)
        stop(nghttpd)
    medians = {name: statistics.median(values) for name, values in rounds.items()}
    say(table(["server/kind/connections x calls", "CPU us a get"], [[name, f"{value:.2f}"] for name, value in medians.items()]))
    write_result("grpc", {"command": f"ci/bench grpc --seconds {arguments.seconds:g} --rounds {arguments.rounds}",
                          "medians": medians, "rounds": rounds})
