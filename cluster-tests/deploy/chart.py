"""Tests of the Helm chart: what it makes, and nodes that run with it. Needs a network and mounts of its own.

    scripts/test.sh deploy

No Kubernetes runs here. The test does what Kubernetes would do: it writes the files and variables of each pod, gives
the pods their names, and starts the program.
"""

import base64
import pathlib
import re
import socket
import subprocess
import sys
import tempfile
import time
import urllib.error
import urllib.request

import kubernetes_validate
import yaml
from kubernetes_api import KubernetesApi
from rendering import CHART, ROOT, helm, objects

(PROGRAM,) = sys.argv[1:]
# Seconds for anything that must happen, on a busy machine.
PATIENCE = 90
VALUES = {
    "the defaults": {},
    "a single node without a volume": {"replicaCount": 1, "persistence": {"enabled": False}},
    "TLS": {"tls": {"secret": "a"}, "serviceMonitor": {"enabled": True}},
    "certificates for all, and two secrets": {
        "tls": {"secret": "a", "clientAuthoritySecret": "b", "peerSecret": "c", "webhookAuthoritySecret": "d"},
        "existingSecret": "own",
        "clusterSecretKeys": ["new", "old"],
        "secretSettings": ["admin_password", "token_keys", "encryption_keys", "webhook_proxy"],
    },
    "everything set": {
        "enabled": True,
        "replicaCount": 5,
        "memberCount": 4,
        "extraEnv": [{"name": "TZ", "value": "UTC"}],
        "extraEnvFrom": [{"secretRef": {"name": "more"}}],
        "extraVolumes": [{"name": "audit", "emptyDir": {}}],
        "extraVolumeMounts": [{"name": "audit", "mountPath": "/audit"}],
        "image": {"repository": "registry.example.test/rollcall", "tag": "1.2.3"},
        "imagePullSecrets": [{"name": "pull"}],
        "settings": {"log_format": "json", "expiry_brake": 50, "context_path": "/", "trusted_proxies": ["10.0.0.0/8"]},
        "existingSecret": "own",
        "persistence": {"size": "5Gi", "storageClass": "fast"},
        "service": {"type": "LoadBalancer", "annotations": {"a": "b"}},
        "dns": {"enabled": True, "clusterIP": "10.96.0.53"},
        "networkPolicy": {"clients": [{"namespaceSelector": {}}]},
        "serviceMonitor": {"enabled": True, "labels": {"release": "prometheus"}},
        "affinity": {"nodeAffinity": {}},
        "nodeSelector": {"disk": "fast"},
        "tolerations": [{"key": "registry", "operator": "Exists"}],
        "priorityClassName": "high",
        "podAnnotations": {"a": "b"},
        "podLabels": {"team": "platform"},
        "podSecurityContext": {"runAsUser": None, "fsGroup": None},
    },
}
REFUSED = {
    "replicaCount": ({"replicaCount": 0}, "replicaCount"),
    "off without quotes": ({"settings": {"tls": False}}, "settings.tls: write the value in quotes"),
    "a key that no secret has": ({"clusterSecretKeys": ["new", "cluster-secret"]}, "need existingSecret"),
    "a password in the settings": ({"settings": {"admin_password": "a"}}, "use secretSettings"),
    "the same with a hyphen": ({"settings": {"admin-password": "a"}}, "use secretSettings"),
    "a setting in both spellings": ({"settings": {"log-level": "info", "log_level": "info"}}, "it is given twice"),
    "a password that no secret has": ({"secretSettings": ["admin_password"]}, "needs existingSecret"),
    "a port that no service has": ({"settings": {"dns_port": 53}}, "use dns.enabled"),
    "a list that leaves out two pods": ({"memberCount": 1}, "must be replicaCount (3) or one less"),
    "a list with more members than pods": ({"memberCount": 4}, "must be replicaCount (3) or one less"),
    "a variable of the chart": ({"extraEnv": [{"name": "ROLLCALL_DATA_DIR", "value": "/"}]}, "extraEnv: the chart sets data_dir"),
    "a secret setting of the chart": ({"existingSecret": "a", "secretSettings": ["members"]}, "the chart sets members itself"),
    "an unknown value": ({"replicas": 3}, "replicas"),
    "a setting of the chart": ({"settings": {"members": "a:1"}}, "settings.members: the chart sets this itself"),
}


def fits_the_schemas_of_kubernetes():
    for name, values in VALUES.items():
        code, text = helm("lint", values, "--strict")
        assert code == 0, f"{name}: {text}"
        for version in ("1.27", "1.30", "1.37"):
            for found in objects(values, "--namespace=2024", version=version):
                # Not a part of Kubernetes.
                if found["kind"] != "ServiceMonitor":
                    kubernetes_validate.validate(found, version, strict=True)


def keeps_restarts_apart():
    def pod(values, version):
        (spec,) = [found["spec"] for found in objects(values, version=version) if found["kind"] == "StatefulSet"]
        return spec["updateStrategy"]["type"], spec["template"]["spec"]

    _, new = pod({}, "1.30")
    assert new["containers"][0]["lifecycle"] == {"preStop": {"sleep": {"seconds": 30}}}
    assert new["terminationGracePeriodSeconds"] == 60
    strategy, old = pod({"updateStrategy": "OnDelete"}, "1.27")
    assert (strategy, old["terminationGracePeriodSeconds"]) == ("OnDelete", 30)
    assert "lifecycle" not in old["containers"][0]


def probes_without_http_where_a_proxy_header_may_be_required() -> None:
    for ports, has_http in (("grpc", True), ("main,grpc", False), (["grpc", "main"], False)):
        values = {"settings": {"trusted_proxies": "10.0.0.0/8", "proxy-protocol": ports}}
        (spec,) = [found["spec"] for found in objects(values) if found["kind"] == "StatefulSet"]
        (container,) = spec["template"]["spec"]["containers"]
        assert all(("httpGet" in container[probe]) == has_http for probe in ("readinessProbe", "livenessProbe")), ports


def refuses_wrong_values():
    for name, (values, reason) in REFUSED.items():
        code, text = helm("template", values)
        assert code != 0 and reason in text, f"{name}: {text}"


def has_the_version_of_the_workspace():
    version = re.search(r'^version = "(.+)"$', (ROOT / "Cargo.toml").read_text(), re.M)[1]
    chart = yaml.safe_load((CHART / "Chart.yaml").read_text())
    assert chart["version"] == chart["appVersion"] == version, f"{chart}, the workspace has {version}"


def is_the_source_of_the_plain_manifests():
    done = subprocess.run(["scripts/manifests.sh", "--check"], cwd=ROOT, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    assert done.returncode == 0, done.stdout


def keeps_its_secret_when_upgraded():
    def secret(found):
        return [each["data"] for each in found if each["kind"] == "Secret"]

    installed = objects({})
    assert secret(installed) != secret(objects({})), "the secret is not random"
    with KubernetesApi(installed) as api:
        assert secret(objects({"settings": {"log_format": "json"}}, *api.flags)) == secret(installed)
        api.shutdown()


class Pods:
    """Runs the pods of a StatefulSet on this machine, each with a loopback address of its own."""

    def __init__(self, scratch):
        self.scratch = pathlib.Path(scratch)
        self.running = []

    def apply(self, found):
        """Updates the files of all pods, and starts the pods that are missing."""
        found = {(each["kind"], each["metadata"]["name"]): each for each in found}
        (stateful_set,) = [each for (kind, _), each in found.items() if kind == "StatefulSet"]
        spec = stateful_set["spec"]["template"]["spec"]
        (container,) = spec["containers"]
        (settings,) = [volume["projected"]["sources"] for volume in spec["volumes"] if volume["name"] == "settings"]
        names = [f"{stateful_set['metadata']['name']}-{number}" for number in range(stateful_set["spec"]["replicas"])]
        # The names that the headless service gives the pods.
        service = found["Service", stateful_set["spec"]["serviceName"]]["metadata"]
        hosts = [f"127.0.1.{number + 1} {name}.{service['name']}.{service['namespace']}.svc\n" for number, name in enumerate(names)]
        pathlib.Path("/etc/hosts").write_text("".join(hosts))
        for number, name in enumerate(names):
            folder = self.scratch / name
            (folder / "data").mkdir(parents=True, exist_ok=True)
            (folder / "settings").mkdir(exist_ok=True)
            for source in settings:
                for kind, reference in source.items():
                    whole = found[("ConfigMap" if kind == "configMap" else "Secret"), reference["name"]]
                    self.write(folder, whole, reference.get("items"))
            if number >= len(self.running):
                self.start(folder, name, number, container)

    def write(self, folder, source, items):
        """Writes the keys of a ConfigMap or Secret that `items` names, or all keys."""
        for item in items or [{"key": key, "path": key} for key in source["data"]]:
            file, text = item["path"], source["data"][item["key"]]
            if source["kind"] == "Secret":
                text = base64.b64decode(text).decode()
            new = folder / "settings" / f".{file}"
            new.write_text(self.local(folder, text))
            new.rename(folder / "settings" / file)

    def local(self, folder, text):
        """Puts the folders of this machine in the place of those that the container has."""
        return text.replace("/etc/rollcall", f"{folder}/settings").replace("/home/nacos/data", f"{folder}/data")

    def start(self, folder, name, number, container):
        # A pod has an address of its own, so it listens on all. Here all pods share the addresses of this machine.
        environment = {"ROLLCALL_BIND": f"127.0.1.{number + 1}"}
        for variable in container["env"]:
            value = variable.get("value", name if variable["name"] == "POD_NAME" else None)
            environment[variable["name"]] = self.local(folder, value).replace("$(POD_NAME)", name)
        with open(folder / "log", "w") as log:
            self.running.append(subprocess.Popen([PROGRAM], env=environment, stdout=log, stderr=log, cwd=folder))

    def agree(self, probe):
        """True when each node is ready and knows all the others."""
        members = re.compile(rf"^rollcall_members {len(self.running)}(\.0)?$", re.M)
        hosts = [f"127.0.1.{number + 1}" for number in range(len(self.running))]
        return all(get(host, probe) and members.search(get(host, "/nacos/actuator/prometheus")) for host in hosts)

    def until_ready(self, found):
        (container,) = [each for each in found if each["kind"] == "StatefulSet"][0]["spec"]["template"]["spec"]["containers"]
        end = time.monotonic() + PATIENCE
        while not self.agree(container["readinessProbe"]["httpGet"]["path"]):
            if time.monotonic() > end or any(pod.poll() is not None for pod in self.running):
                logs = [log.read_text()[-1500:] for log in sorted(self.scratch.glob("*/log"))]
                raise AssertionError(f"a node has ended, or not all are ready within {PATIENCE} s\n" + "\n".join(logs))
            time.sleep(0.1)

    def end(self):
        for pod in self.running:
            pod.terminate()
        for pod in self.running:
            pod.wait()


def get(host, path, form=None):
    """Returns the text of an answer, or nothing. With a form, the request is a POST."""
    try:
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with opener.open(f"http://{host}:8848{path}", data=form, timeout=5) as answer:
            return answer.read().decode()
    except (OSError, urllib.error.URLError):
        return ""


def starts_a_cluster_and_adds_nodes_to_it():
    with tempfile.TemporaryDirectory(prefix="rollcall-chart.") as scratch:
        pods = Pods(scratch)
        try:
            found = objects({})
            pods.apply(found)
            pods.until_ready(found)
            # Each rendering makes another secret, but Helm keeps the first one in a real cluster.
            secret = [each for each in found if each["kind"] == "Secret"]
            found = [each for each in objects({"replicaCount": 5}) if each["kind"] != "Secret"] + secret
            pods.apply(found)
            pods.until_ready(found)
        finally:
            pods.end()


def takes_the_password_of_the_first_administrator_from_a_secret():
    texts = {"cluster-secret": "secret-of-the-cluster", "operator-token": "token-of-the-operators", "admin_password": "chosen-password"}
    data = {key: base64.b64encode(text.encode()).decode() for key, text in texts.items()}
    found = objects({"replicaCount": 1, "existingSecret": "own", "secretSettings": ["admin_password"], "settings": {"auth": "on"}})
    with tempfile.TemporaryDirectory(prefix="rollcall-chart.") as scratch:
        pods = Pods(scratch)
        try:
            pods.apply([*found, {"kind": "Secret", "metadata": {"name": "own"}, "data": data}])
            pods.until_ready(found)
            answer = get("127.0.1.1", "/nacos/v1/auth/login", b"username=nacos&password=chosen-password")
            assert "accessToken" in answer, "the login is refused"
        finally:
            pods.end()


def tells_meshes_to_pass_grpc_on_as_tcp():
    ports = [port for each in objects({}) if each["kind"] == "Service" for port in each["spec"]["ports"]]
    assert {(port["name"], port.get("appProtocol")) for port in ports} == {("http", None), ("grpc", "tcp"), ("peer", "tcp")}


def answers_dns_where_its_service_leads():
    found = objects({"replicaCount": 1, "dns": {"enabled": True}})
    by_name = {(each["kind"], each["metadata"]["name"]): each["spec"] for each in found if "spec" in each}
    (container,) = by_name["StatefulSet", "registry-rollcall"]["template"]["spec"]["containers"]
    numbers = {(port["name"], port.get("protocol")): port["containerPort"] for port in container["ports"]}
    allowed = by_name["NetworkPolicy", "registry-rollcall"]["ingress"][0]["ports"]
    soa = b"\0\7\0\0\0\1\0\0\0\0\0\0\5nacos\0\0\6\0\1"
    with tempfile.TemporaryDirectory(prefix="rollcall-chart.") as scratch:
        pods = Pods(scratch)
        try:
            pods.apply(found)
            pods.until_ready(found)
            udp, tcp = by_name["Service", "registry-rollcall-dns"]["ports"]
            for port, kind, length in [(udp, socket.SOCK_DGRAM, b""), (tcp, socket.SOCK_STREAM, len(soa).to_bytes(2, "big"))]:
                assert {"port": port["targetPort"], "protocol": port["protocol"]} in allowed
                with socket.socket(type=kind) as client:
                    client.settimeout(PATIENCE)
                    client.connect(("127.0.1.1", numbers[port["targetPort"], port["protocol"]]))
                    client.send(length + soa)
                    assert b"hostmaster" in client.recv(512)
        finally:
            pods.end()


def refuses_a_large_step_in_its_job():
    def job(before, after):
        (pod,) = [each["spec"]["template"]["spec"] for each in objects(after) if each["kind"] == "Job"]
        (container,) = pod["containers"]
        maps = {each["metadata"]["name"]: each["data"] for each in before if each["kind"] == "ConfigMap"}
        environment = dict(maps.get(container["envFrom"][0]["configMapRef"]["name"], {}))
        for variable in container["env"]:
            source = variable.get("valueFrom", {}).get("configMapKeyRef")
            value = maps.get(source["name"], {}).get(source["key"]) if source else variable["value"]
            environment |= {} if value is None else {variable["name"]: value}
        return subprocess.run([PROGRAM, *container["args"]], env=environment, text=True, capture_output=True)

    three = objects({})
    for before, count in [([], 1), (three, 2), (three, 3), (three, 6)]:
        done = job(before, {"replicaCount": count})
        assert done.returncode == 0, done.stderr
    for count in (1, 7):
        done = job(three, {"replicaCount": count})
        assert done.returncode != 0 and "at most 6 first" in done.stderr and "at least 2 first" in done.stderr, done.stderr


def main():
    # Names of pods are found in this file. Only this process and its children see it.
    with tempfile.NamedTemporaryFile() as hosts:
        subprocess.run(["mount", "--bind", hosts.name, "/etc/hosts"], check=True)
        subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
        tests = [
            fits_the_schemas_of_kubernetes, refuses_wrong_values, has_the_version_of_the_workspace,
            is_the_source_of_the_plain_manifests, keeps_its_secret_when_upgraded, starts_a_cluster_and_adds_nodes_to_it,
            takes_the_password_of_the_first_administrator_from_a_secret, keeps_restarts_apart,
            answers_dns_where_its_service_leads, refuses_a_large_step_in_its_job,
            probes_without_http_where_a_proxy_header_may_be_required, tells_meshes_to_pass_grpc_on_as_tcp,
        ]  # fmt: skip
        failed = 0
        for test in tests:
            began = time.monotonic()
            name = f"the chart {test.__name__.replace('_', ' ')}"
            try:
                test()
                print(f"ok {name}, {time.monotonic() - began:.0f} s", flush=True)
            except Exception as error:  # pylint: disable=broad-except
                failed += 1
                print(f"FAILED {name}: {error}", flush=True)
        subprocess.run(["umount", "/etc/hosts"], check=True)
    print(f"deploy: {len(tests) - failed} passed, {failed} failed")
    sys.exit(failed != 0)


main()
