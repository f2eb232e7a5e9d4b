"""One installation of Rollcall, in a namespace of its own."""

import base64
import json
import os
import re
from pathlib import Path
from typing import Any

from calls import fetch, note, run, until

ROOT = Path(__file__).resolve().parents[2]
CHART = str(ROOT / "deploy/helm/rollcall")
# Has the folder `deploy` of the release 0.9.0.
FORMER_ROOT = Path(os.environ["FORMER_RELEASE"])
# Where `kubectl proxy` serves the API. Polling with kubectl itself would take a core.
API_PORT = 8001
# All installations must fit on two cores. Everything else has the default of the chart.
SMALL_REQUEST = "resources.requests.cpu=50m"


class Release:
    def __init__(self, namespace: str) -> None:
        self.namespace = namespace
        run("kubectl", "create", "namespace", namespace)
        self.kubectl("label", "namespace", namespace, "pod-security.kubernetes.io/enforce=restricted")

    def kubectl(self, *arguments: str) -> str:
        return run("kubectl", "--namespace", self.namespace, *arguments)

    def helm(self, *arguments: str) -> str:
        note(f"{self.namespace}: helm {' '.join(arguments).replace(CHART, 'CHART')}")
        return run("helm", "--namespace", self.namespace, *arguments)

    def apply(self, *values: str) -> None:
        """Installs or upgrades an open cluster, with these values in the place of all earlier ones."""
        flags = (f"--set={value}" for value in (SMALL_REQUEST, "settings.auth=off", *values))
        self.helm("upgrade", "--install", "rollcall", CHART, *flags)

    def install_former(self) -> None:
        """Installs an open cluster of 0.9.0."""
        self.helm("install", "rollcall", str(FORMER_ROOT / "deploy/helm/rollcall"), f"--set={SMALL_REQUEST},settings.auth=off")

    def get(self, path: str, api: str = "api/v1") -> Any:
        return json.loads(fetch(f"http://127.0.0.1:{API_PORT}/{api}/namespaces/{self.namespace}/{path}"))

    def service(self) -> str:
        return f"{self.get('services/rollcall')['spec']['clusterIP']}:8848"

    def secrets(self) -> dict[str, str]:
        return {key: base64.b64decode(text).decode() for key, text in self.get("secrets/rollcall")["data"].items()}

    def pods(self) -> list[Any]:
        return list(self.get("pods?labelSelector=app.kubernetes.io/name=rollcall")["items"])

    def images(self) -> list[str]:
        return [pod["spec"]["containers"][0]["image"] for pod in self.pods()]

    def ready_nodes(self) -> list[str]:
        """The addresses of the pods that are ready, and not told to stop."""
        staying = [pod["status"] for pod in self.pods() if "deletionTimestamp" not in pod["metadata"]]
        ready = [status for status in staying if any(each["ready"] for each in status.get("containerStatuses", []))]
        return [f"{status['podIP']}:8848" for status in ready]

    def store(self, node: str) -> Any:
        return json.loads(fetch(f"http://{node}/rollcall/store", token=self.secrets()["operator-token"]))

    def gauges(self, name: str) -> list[float]:
        """The value of a metric at each ready node."""
        texts = [fetch(f"http://{node}/nacos/actuator/prometheus") for node in self.ready_nodes()]
        return [float(re.findall(rf"^{name} (\S+)$", text, re.MULTILINE)[0]) for text in texts]

    def wait_until_well(self, members: int) -> None:
        """Waits until the rollout is over, so many nodes serve, and the store has just these."""

        def is_rolled_out() -> bool:
            found = self.get("statefulsets/rollcall", "apis/apps/v1")
            status, pods = found["status"], self.pods()
            revisions = [pod["metadata"]["labels"]["controller-revision-hash"] for pod in pods]
            is_current = status.get("observedGeneration") == found["metadata"]["generation"]
            return is_current and revisions == [status["updateRevision"]] * found["spec"]["replicas"]

        def is_well() -> bool:
            stores = [self.store(node) for node in self.ready_nodes()]
            votes = [[member["votes"] for member in store["members"]] for store in stores if not store["problems"]]
            return len(stores) == members and votes == [[True] * members] * members

        until(f"{members} nodes serve, and their store is well", lambda: is_rolled_out() and is_well())
