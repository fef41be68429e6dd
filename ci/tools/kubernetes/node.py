"""Runs Kubernetes' processes inside the namespaces, and ends when one of them does."""

import json
import pathlib
import secrets
import subprocess
import time

from common import Failure, capture, must, run_main, start, wait_for
from kubernetes import image, layout
from kubernetes.layout import KUBECONFIG, NODE_ADDRESS, WORK

PATIENCE_SECONDS = 600
CONTROLLERS = ("statefulset,deployment,replicaset,job,cronjob,disruption,endpoint,endpointslice,persistentvolume-binder,"
               "pvc-protection,pv-protection,serviceaccount,garbagecollector,nodelifecycle")
# A user namespace has no control groups of its own, and may not raise priorities.
CONTAINERD = f"""version = 2
root = "{WORK}/containerd"
disabled_plugins = ["io.containerd.internal.v1.opt"]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "{layout.PAUSE_IMAGE}"
disable_cgroup = true
disable_apparmor = true
disable_hugetlb_controller = true
restrict_oom_score_adj = true
cni = {{ bin_dir = "/usr/lib/cni", conf_dir = "{WORK}/cni" }}
"""
KUBELET = {
    "apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration",
    "featureGates": {"KubeletInUserNamespace": True}, "cgroupsPerQOS": False, "enforceNodeAllocatable": [],
    "localStorageCapacityIsolation": False, "failSwapOn": False, "makeIPTablesUtilChains": False,
    "containerRuntimeEndpoint": "unix:///run/containerd/containerd.sock", "volumePluginDir": f"{WORK}/plugins",
    "authentication": {"anonymous": {"enabled": True}, "webhook": {"enabled": False}}, "authorization": {"mode": "AlwaysAllow"},
    "imageGCHighThresholdPercent": 100, "evictionHard": {"memory.available": "1Mi"},
    "clusterDNS": [NODE_ADDRESS], "clusterDomain": "cluster.local", "resolvConf": "",
    "syncFrequency": "15s"}  # So long does a changed Secret take to reach a pod.
PROXY = {
    "apiVersion": "kubeproxy.config.k8s.io/v1alpha1", "kind": "KubeProxyConfiguration", "mode": "nftables",
    "clientConnection": {"kubeconfig": str(KUBECONFIG)}, "clusterCIDR": layout.PODS, "oomScoreAdj": 0,
    "conntrack": {"maxPerCore": 0, "tcpEstablishedTimeout": "0s", "tcpCloseWaitTimeout": "0s"}}
BRIDGE = {"cniVersion": "1.0.0", "name": "pods", "plugins": [
    {"type": "bridge", "bridge": "pods", "isDefaultGateway": True, "ipam": {"type": "host-local", "subnet": layout.PODS}}]}
DNS = f".:53 {{\n bind {NODE_ADDRESS}\n kubernetes cluster.local {{\n  kubeconfig {KUBECONFIG} test\n }}\n}}\n"


def written(name: str, content: object) -> pathlib.Path:
    """A file of the working folder. Anything but text is written as JSON."""
    path = WORK / name
    path.parent.mkdir(exist_ok=True)
    path.write_text(content if isinstance(content, str) else json.dumps(content))
    return path


class Node:
    def __init__(self) -> None:
        self.daemons: dict[str, subprocess.Popen[bytes]] = {}

    def run(self, program: str, *words: object) -> None:
        with open(layout.LOGS / f"{program}.log", "w") as log:
            self.daemons[program] = start([program, *words], stdout=log, stderr=log, cwd=WORK)

    def check(self) -> None:
        for name, daemon in self.daemons.items():
            if daemon.poll() is not None:
                last = (layout.LOGS / f"{name}.log").read_text(errors="replace").splitlines()[-3:]
                raise Failure(f"{name} has ended with exit code {daemon.returncode}: {' / '.join(last)}")

    def await_success(self, what: str, *command: object) -> None:
        def succeeds() -> bool:
            time.sleep(1)
            self.check()
            return bool(capture(command, 60).exit_code == 0)

        wait_for(what, PATIENCE_SECONDS, succeeds)

    def start_network(self) -> None:
        """The route lets the node's own clients reach Services."""
        for words in ("link set lo up", "link add pods type bridge", f"address add {NODE_ADDRESS}/24 dev pods",
                      "link set pods address 02:00:00:00:00:01 up", f"route add {layout.SERVICES} dev pods"):
            must(["ip", *words.split()], f"ip {words}")
        written("cni/pods.conflist", BRIDGE)

    def start_control_plane(self) -> None:
        token, key, authority = secrets.token_hex(16), WORK / "accounts.key", WORK / "api" / "apiserver.crt"
        must(["openssl", "genrsa", "-out", key, 2048], "openssl")
        written(KUBECONFIG.name, {
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "clusters": [{"name": "test", "cluster": {"server": f"https://{NODE_ADDRESS}:6443",
                                                      "certificate-authority": str(authority)}}],
            "users": [{"name": "test", "user": {"token": token}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}]}).chmod(0o600)
        self.run("etcd", "--data-dir=/run/etcd")
        self.run("kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", f"--cert-dir={authority.parent}",
                 f"--advertise-address={NODE_ADDRESS}", f"--service-cluster-ip-range={layout.SERVICES}",
                 f"--service-account-key-file={key}", f"--service-account-signing-key-file={key}",
                 "--service-account-issuer=https://kubernetes.default.svc", "--kubelet-preferred-address-types=InternalIP",
                 "--token-auth-file", written("tokens.csv", f"{token},test,1,system:masters\n"))
        self.await_success("the API server", "kubectl", "get", "--raw=/readyz")
        alone = (f"--kubeconfig={KUBECONFIG}", "--leader-elect=false", "--secure-port=0")
        self.run("kube-controller-manager", *alone, f"--controllers={CONTROLLERS}", f"--flex-volume-plugin-dir={WORK}/plugins")
        self.run("kube-scheduler", *alone)
        self.run("coredns", "-conf", written("Corefile", DNS))

    def start_worker(self) -> None:
        self.run("containerd", "--config", written("containerd.toml", CONTAINERD))
        image.build_pause_image(WORK / "pause.tar", layout.PAUSE_IMAGE, WORK / "buildah")
        self.await_success("containerd", "ctr", "--namespace=k8s.io", "images", "import", WORK / "pause.tar")
        self.run("kubelet", "--config", written("kubelet.json", KUBELET), f"--kubeconfig={KUBECONFIG}",
                 f"--node-ip={NODE_ADDRESS}", "--node-labels=topology.kubernetes.io/zone=test")
        self.await_success("the node", "kubectl", "wait", "--for=condition=Ready", f"node/{layout.NODE}")
        self.run("kube-proxy", "--config", written("proxy.json", PROXY))
        self.await_success("the default account", "kubectl", "get", "serviceaccount/default")


def main() -> None:
    layout.LOGS.mkdir()
    node = Node()
    node.start_network()
    node.start_control_plane()
    node.start_worker()
    layout.READY_FILE.touch()
    while True:
        node.check()
        time.sleep(1)


if __name__ == "__main__":
    run_main("the node", main)
