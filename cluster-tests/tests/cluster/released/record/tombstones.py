"""Lets a release before 0.5.0 leave many tombstones. `ageing/old_tombstones.rs` expects exactly these data."""

import threading
from ipaddress import IPv4Address
from pathlib import Path

from every_kind import connect
from node import Node, wait_for
from v2.nacos import BatchRegisterInstanceParam, DeregisterInstanceParam, NacosNamingService, RegisterInstanceParam

N_TOMBSTONES, BATCH = 10_000, 250


def record_tombstones(program: Path, home: Path, folder: Path) -> None:
    node = Node(program, home, "--audit-log", "none", "--events-size", "0", "--busy-after", "0s")
    n_done = threading.Semaphore(0)

    async def come_and_go(naming: NacosNamingService) -> None:
        """Gives ever new instances an override, and deregisters them."""
        for first in range(0, N_TOMBSTONES, BATCH):
            service = f"application-{first // BATCH}"
            ips = [str(IPv4Address("10.0.0.0") + number) for number in range(first, first + BATCH)]
            pods = [RegisterInstanceParam(service_name=service, ip=ip, port=8080) for ip in ips]
            await naming.batch_register_instances(BatchRegisterInstanceParam(service_name=service, instances=pods))
            query = {"namespaceId": "dev", "serviceName": f"DEFAULT_GROUP@@{service}", "metadata": "draining=true"}
            node.call("PUT /nacos/v1/ns/instance/metadata/batch", None, **query)
            # An address that is not in the batch deregisters all of it.
            await naming.deregister_instance(DeregisterInstanceParam(service_name=service, ip="10.255.0.0", port=8080))
            n_done.release()

    try:
        node.wait_until_ready()
        connect(node, come_and_go)
        for _ in range(0, N_TOMBSTONES, BATCH):
            wait_for("a batch", lambda: n_done.acquire(timeout=1))
        node.native("POST", "namespace?namespace=lasting", name="lasting")
        node.call("POST /nacos/v2/ns/service", serviceName="orders", ephemeral="true")
        node.call("POST /nacos/v1/ns/instance", serviceName="orders", ip="10.0.0.1", port="1")
        for action in ["disable", "quarantine"]:
            node.native("PATCH", "instances?name=orders&ip=10.0.0.1", action=action)
        node.stop()
    finally:
        node.kill()
    node.archive_data(folder / "data_dir.zip")
