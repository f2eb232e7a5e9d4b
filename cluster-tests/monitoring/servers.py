"""Two real nodes, a site that they read, and a Prometheus with the example settings. All on a loopback network of their own."""

import contextlib
import json
import os
import random
import re
import shutil
import subprocess
import time
import urllib.error
import urllib.parse
import urllib.request
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

PATIENCE = 90
OPERATOR_TOKEN = "operator-token-of-the-tests"
OPENER = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def eventually(what: str, is_met: Callable[[], object]) -> None:
    deadline = time.monotonic() + PATIENCE
    while True:
        with contextlib.suppress(OSError):
            if is_met():
                return
        assert time.monotonic() < deadline, f"not within {PATIENCE} s: {what}"
        time.sleep(0.1)


class Prometheus:
    def __init__(self, address: str) -> None:
        self.address = address

    def get(self, path: str, parameters: dict[str, str]) -> Any:
        url = f"http://{self.address}/api/v1/{path}?{urllib.parse.urlencode(parameters)}"
        try:
            with OPENER.open(url, timeout=PATIENCE) as response:
                return json.load(response)["data"]
        except urllib.error.HTTPError as error:
            raise OSError(error.read().decode()) from None

    def query(self, query: str) -> list[dict[str, str]]:
        """The labels of each series of the result."""
        return [sample["metric"] for sample in self.get("query", {"query": query})["result"]]


def set_site(node: str, site: str) -> bool:
    """Only a node that reads a site has the metrics of sites."""
    request = urllib.request.Request(
        f"http://{node}/rollcall/v1/site?name=west",
        data=json.dumps({"urls": [f"http://{site}"], "namespaces": ["public"]}).encode(),
        headers={"Authorization": f"Bearer {OPERATOR_TOKEN}", "Content-Type": "application/json"},
        method="PUT",
    )
    with OPENER.open(request, timeout=PATIENCE) as response:
        return not json.load(response)["failedUrls"]


def register(node: str) -> bool:
    """Only a service has the metric of its usable instances."""
    metadata = json.dumps({"preserved.heart.beat.timeout": "600000", "preserved.ip.delete.timeout": "600000"})
    form = urllib.parse.urlencode({"serviceName": "pay", "ip": "10.0.0.1", "port": 80, "metadata": metadata})
    with OPENER.open(f"http://{node}/nacos/v1/ns/instance", form.encode(), timeout=PATIENCE) as response:
        return bool(response.read() == b"ok")


@contextlib.contextmanager
def running(program: str, monitoring: Path, work: Path) -> Iterator[Prometheus]:
    # The clusters of the library `cluster_tests` end at 127.254.
    network = f"127.255.{random.randrange(255)}"
    nodes = [f"{network}.{n}:8848" for n in (1, 2)]
    site = f"{network}.3:8848"
    prometheus = Prometheus(f"{network}.9:9090")
    settings = (monitoring / "prometheus.yml").read_text().replace("15s", "500ms")
    settings = re.sub(r"targets: .*", f"targets: {json.dumps(nodes)}", settings)
    (work / "prometheus.yml").write_text(f"global: {{evaluation_interval: 500ms}}\n{settings}")
    shutil.copy(monitoring / "alerts.yml", work)
    # Only a node with a certificate has the metrics of TLS.
    request = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=node -days 99"
    subprocess.run([*request.split(), "-keyout", "key", "-out", "certificate"], cwd=work, check=True, capture_output=True)
    flags = ["--members", ",".join(nodes), "--memory-limit", "4GiB", "--dns-port", "0"]
    flags += ["--tls", "optional", "--tls-certificate", "certificate", "--tls-key", "key"]
    (work / "token").write_text(OPERATOR_TOKEN)
    flags += ["--operator-token-file", "token", "--cluster-secret", "secret of the monitored nodes"]
    commands = [[program, "--bind", node.split(":")[0], "--advertise", node, *flags] for node in nodes]
    commands.append([program, "--bind", site.split(":")[0], "--advertise", site, "--data-dir", "site"])
    commands.append(["prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=tsdb"])
    # By default Prometheus finds its targets only after 5 s.
    commands[-1] += [f"--web.listen-address={prometheus.address}", "--scrape.discovery-reload-interval=100ms"]
    environment = {name: value for name, value in os.environ.items() if not name.startswith("ROLLCALL_")}
    with contextlib.ExitStack() as stack:
        log = stack.enter_context((work / "log").open("w"))
        for command in commands:
            process = stack.enter_context(subprocess.Popen(command, cwd=work, env=environment, stdout=log, stderr=log))
            stack.callback(process.kill)
        try:
            # A rate needs two samples.
            settled = "rollcall_ready * rollcall_replicated_has_leader == 1 and on (instance) rate(rollcall_peer_log_behind[1m])"
            eventually("two scraped nodes that serve", lambda: len(prometheus.query(settled)) == len(nodes))
            eventually("a site", lambda: set_site(nodes[0], site))
            eventually("the metrics of the site", lambda: prometheus.query("rollcall_site_age_seconds"))
            eventually("an instance", lambda: register(nodes[0]))
            eventually("the metrics of its service", lambda: prometheus.query("rollcall_service_usable_instances"))
        except AssertionError:
            print((work / "log").read_text())
            raise
        yield prometheus
