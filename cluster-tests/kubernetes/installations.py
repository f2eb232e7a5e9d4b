"""Steps that install Rollcall in other ways. They need no load."""

import http.server
import json
import secrets
import ssl
import tempfile
import threading
import urllib.error
from pathlib import Path

from calls import CommandFailed, fetch, run, until
from release import FORMER_ROOT, ROOT, Release

# The address of the machine, as pods reach it.
NODE_IP = "10.244.0.1"
CONFIGURATION = {"dataId": "kept", "group": "DEFAULT_GROUP", "content": "kept"}


def publish(release: Release, token: str = "") -> None:
    url = f"http://{release.service()}/nacos/v1/cs/configs"
    until("a write is acknowledged", lambda: fetch(url, CONFIGURATION, token) == "true")


def read(node: str) -> str:
    return fetch(f"http://{node}/nacos/v1/cs/configs?dataId=kept&group=DEFAULT_GROUP")


def create_secret(release: Release, *literals: str) -> None:
    literals += tuple(f"{key}={secrets.token_hex(32)}" for key in ("cluster-secret", "operator-token"))
    release.kubectl("create", "secret", "generic", "rollcall", *(f"--from-literal={literal}" for literal in literals))


def apply_manifest(release: Release, root: Path) -> None:
    text = (root / "deploy/kubernetes/rollcall.yaml").read_text()
    text = text.replace("namespace: rollcall", f"namespace: {release.namespace}")
    text = text.replace(".rollcall.svc", f".{release.namespace}.svc")
    with tempfile.NamedTemporaryFile("w", suffix=".yaml") as file:
        file.write(text)
        file.flush()
        run("kubectl", "apply", "-f", file.name)


def plain_manifest() -> None:
    """Follows the head of the file, which gives a cluster with logins."""
    release = Release("rollcall")
    create_secret(release, "auth=on")
    apply_manifest(release, ROOT)
    release.wait_until_well(3)
    publish(release, release.secrets()["operator-token"])
    try:
        read(release.ready_nodes()[0])
    except urllib.error.HTTPError as error:
        assert error.code == 403, error
    else:
        raise AssertionError("a caller without a login has read a configuration")
    release.kubectl("delete", "statefulset", "rollcall")


def upgrade_of_the_plain_manifest() -> None:
    release = Release("manifest-upgrade")
    create_secret(release, "auth=off")
    apply_manifest(release, FORMER_ROOT)
    release.wait_until_well(3)
    publish(release)
    former = release.images()
    apply_manifest(release, ROOT)
    release.wait_until_well(3)
    assert not set(former) & set(release.images()), "a pod has the former image"
    assert [read(node) for node in release.ready_nodes()] == ["kept"] * 3
    release.kubectl("delete", "statefulset", "rollcall")


def reinstall() -> None:
    release = Release("reinstall")
    release.apply("replicaCount=1")
    release.wait_until_well(1)
    publish(release)
    before = release.secrets()
    release.helm("uninstall", "rollcall")
    until("the pod is gone", lambda: not release.pods())
    try:
        release.apply("replicaCount=3")
    except CommandFailed as error:
        assert "Install with replicaCount=1 first" in str(error), error
    else:
        raise AssertionError("three nodes were installed on the volume of one")
    release.apply("replicaCount=1")
    release.wait_until_well(1)
    assert release.secrets() == before, "the new installation has other secrets"
    assert read(release.ready_nodes()[0]) == "kept"
    release.helm("uninstall", "rollcall")


class Receiver(http.server.ThreadingHTTPServer):
    """Takes webhooks over HTTPS. It has a CA of its own, in the file `authority`."""

    def __init__(self, folder: str) -> None:
        super().__init__((NODE_IP, 0), Delivery)
        self.types: list[str] = []
        self.authority = f"{folder}/ca.crt"
        request = ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"]
        run(*request, "-subj", "/CN=ca", "-keyout", f"{folder}/ca.key", "-out", self.authority)
        signed = ["-CA", self.authority, "-CAkey", f"{folder}/ca.key", "-subj", "/CN=receiver"]
        signed += ["-addext", f"subjectAltName=IP:{NODE_IP}", "-addext", "basicConstraints=CA:FALSE"]
        run(*request, *signed, "-keyout", f"{folder}/key", "-out", f"{folder}/crt")
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(f"{folder}/crt", f"{folder}/key")
        self.socket = context.wrap_socket(self.socket, server_side=True)
        threading.Thread(target=self.serve_forever, daemon=True).start()


class Delivery(http.server.BaseHTTPRequestHandler):
    server: Receiver

    def do_POST(self) -> None:
        self.server.types.append(json.loads(self.rfile.read(int(self.headers["Content-Length"])))["type"])
        self.send_response(204)
        self.end_headers()

    def log_message(self, format: str, *args: object) -> None:
        """Keeps requests out of the output of the tests."""


def webhooks() -> None:
    """One receiver has a private CA, one a CA in the place of the image's public ones, and nobody knows that of the third."""
    release = Release("webhooks")
    receivers = {name: Receiver(tempfile.mkdtemp(dir="/run")) for name in ("private", "public", "unknown")}
    for name in ("private", "public"):
        release.kubectl("create", "secret", "generic", name, f"--from-file=ca.crt={receivers[name].authority}")
    release.apply(
        "replicaCount=1",
        "tls.webhookAuthoritySecret=private",
        "extraVolumes[0].name=public,extraVolumes[0].secret.secretName=public",
        "extraVolumeMounts[0].name=public,extraVolumeMounts[0].subPath=ca.crt",
        "extraVolumeMounts[0].mountPath=/etc/ssl/certs/ca-certificates.crt",
    )
    release.wait_until_well(1)
    for name, receiver in receivers.items():
        url = f"https://{NODE_IP}:{receiver.server_port}/"
        release.kubectl("exec", "rollcall-0", "--", "rollcall", "webhooks", "add", name, url)
    publish(release)
    until("the receiver with the private CA has the event", lambda: "config.changed" in receivers["private"].types, 60)
    until("the receiver with the public CA has the event", lambda: "config.changed" in receivers["public"].types, 60)
    until("the webhook with the unknown CA fails", lambda: release.gauges("rollcall_webhooks_failing") == [1], 60)
    assert not receivers["unknown"].types
    release.helm("uninstall", "rollcall")
