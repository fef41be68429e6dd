"""What the tests of etcd's API share: the messages of api/proto/etcdserverpb.proto, a client, and servers."""

import contextlib
import importlib
import pathlib
import queue
import shutil
import subprocess
import sys
import tempfile

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[3] / "ci" / "tools"))
from clusters import PATIENCE_SECONDS, StoreProcesses
from common import ROOT, free_ports, must, start, stop, wait_for

SKIPPED = 77
try:
    import grpc
except ImportError:
    grpc = None
if grpc is None or not all(map(shutil.which, ("etcd", "etcdctl"))):
    print("skipped: etcd, etcdctl or Python's grpcio is not installed")
    sys.exit(SKIPPED)

with tempfile.TemporaryDirectory() as generated:
    must(["protoc", "-I", "api/proto", "--python_out", generated, "etcdserverpb.proto"], "protoc", cwd=ROOT)
    sys.path.insert(0, generated)
    pb = importlib.import_module("etcdserverpb_pb2")

METHODS = {method.name: method for service in pb.DESCRIPTOR.services_by_name.values() for method in service.methods}


class Client:
    def __init__(self, address):
        self.address = address
        self.channel = grpc.insecure_channel(address, [("grpc.enable_http_proxy", 0), ("grpc.max_receive_message_length", -1)])

    def stream(self, name, requests, **options):
        method = METHODS[name]
        call = self.channel.stream_stream(f"/{method.containing_service.full_name}/{name}", lambda one: one.SerializeToString(),
                                          getattr(pb, method.output_type.name).FromString)
        return call(requests, timeout=PATIENCE_SECONDS, wait_for_ready=True, **options)

    def call(self, name, request=None, **fields):
        """The response, or the code and text of the error."""
        request = request or getattr(pb, METHODS[name].input_type.name)(**fields)
        try:
            return next(self.stream(name, iter([request])))
        except grpc.RpcError as error:
            return error.code().name, error.details()

    def watch(self, **options):
        """A queue for requests, and the responses."""
        requests = queue.SimpleQueue()
        return requests, self.stream("Watch", iter(requests.get, None), **options)


@contextlib.contextmanager
def orrery_cluster(orrery):
    """Three members at the newest cluster version, with a client for each in `clients`."""
    with tempfile.TemporaryDirectory() as folder, StoreProcesses(folder, orrery, services=("pd_address",)) as cluster:
        cluster.found()
        cluster.ctl_text("upgrade", "finalize")
        cluster.clients = {store: Client(cluster.tables[store]["pd_address"]) for store in cluster.stores}
        yield cluster


@contextlib.contextmanager
def etcd_server():
    """A client of one member of etcd itself."""
    port = free_ports(2)
    client, peer = (f"http://127.0.0.1:{each}" for each in (port, port + 1))
    with tempfile.TemporaryDirectory() as folder:
        server = start(["etcd", "--data-dir", f"{folder}/data", "--listen-client-urls", client, "--advertise-client-urls", client,
                        "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
                        "--initial-cluster", f"default={peer}"],
                       stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        try:
            etcd = Client(f"127.0.0.1:{port}")
            wait_for("etcd serves", PATIENCE_SECONDS, lambda: not isinstance(etcd.call("Range", key=b"a"), tuple))
            yield etcd
        finally:
            stop(server)
