"""Tests of `docker-compose.yml`: lists stay whole while containers are killed, replaced and updated."""

import asyncio
import contextlib
import functools
import re
import tempfile
import threading

from v2.nacos import ClientConfigBuilder, NacosNamingService, RegisterInstanceParam

from engine import (
    PATIENCE,
    Place,
    compose,
    get,
    has_namespace,
    inspect,
    is_ready,
    keep_namespace,
    listed,
    run,
    start,
    until,
)

NODES = {"rollcall1": 8848, "rollcall2": 8858, "rollcall3": 8868}
SERVICES = [f"outside-{number}" for number in range(5)]
# Starts the nodes with the image of the next version.
NEXT = ("docker-compose.yml", "cluster-tests/deploy/next-version.yml")

eventually = functools.partial(until, logs=lambda: compose("logs", "--tail=20", check=False))


class Load(threading.Thread):
    """Reads the lists of all nodes again and again, and notes each short one. Registers instances meanwhile."""

    def __init__(self):
        super().__init__(daemon=True)
        self.read = 0
        self.short = []
        self.ended = threading.Event()

    def run(self):
        while not self.ended.wait(0.02):
            for node, port in NODES.items():
                get(port, f"/nacos/v1/ns/instance?serviceName=load&ip=10.0.1.1&port={1 + self.read % 500}", "POST")
                for service in SERVICES:
                    count = listed(port, service)
                    if count is not None:
                        self.read += 1
                        if count != 1:
                            self.short.append(f"{node} lists {count} instances of {service}")

    def __enter__(self):
        self.start()

    def __exit__(self, failure, *_):
        self.ended.set()
        self.join()
        if failure:
            return
        assert self.read > 100, f"only {self.read} lists were read"
        assert not self.short, f"{len(self.short)} of {self.read} lists were short: {self.short[:5]}"


def container(node):
    return compose("ps", "-q", node).strip()


def address(node):
    return next(iter(inspect(container(node), ".NetworkSettings.Networks").values()))["IPAddress"]


async def provider(scratch):
    """Registers one instance of each service, from outside the network of the containers."""
    servers = ",".join(f"{Place.host}:{port}" for port in NODES.values())
    config = ClientConfigBuilder().server_address(servers).log_dir(f"{scratch}/log").cache_dir(f"{scratch}/cache").build()
    naming = await NacosNamingService.create_naming_service(config)
    for service in SERVICES:
        await naming.register_instance(RegisterInstanceParam(service_name=service, ip="10.0.0.1", port=80))
    return naming


@contextlib.contextmanager
def registered_client():
    """An official client that keeps its instances registered."""
    with tempfile.TemporaryDirectory() as scratch:
        loop = asyncio.new_event_loop()
        threading.Thread(target=loop.run_forever, daemon=True).start()
        naming = asyncio.run_coroutine_threadsafe(provider(scratch), loop).result(PATIENCE)
        try:
            yield
        finally:
            asyncio.run_coroutine_threadsafe(naming.shutdown(), loop).result(PATIENCE)
            loop.call_soon_threadsafe(loop.stop)


def all_ready():
    return all(is_ready(port) for port in NODES.values())


def all_listed():
    return all(listed(port, service) == 1 for port in NODES.values() for service in [*SERVICES, "example"])


def keep_persistent(ip):
    """Registers a persistent instance. Fails while the nodes have no leader of their replicated store."""
    return get(8848, f"/nacos/v1/ns/instance?serviceName=persistent&ip={ip}&port=80&ephemeral=false", "POST")[0] == 200


@contextlib.contextmanager
def cluster():
    """Starts the cluster with instances of each kind and a namespace. In the end, all of them must still be there."""
    compose("up", "-d")
    eventually("all nodes are ready", all_ready)
    with registered_client():
        eventually("all instances are listed, also that of the example client", all_listed)
        keep_namespace(8848)
        eventually("a persistent instance is registered", lambda: keep_persistent("127.0.0.2"))
        yield
        eventually("all instances are listed in the end", all_listed)
        for node, port in NODES.items():
            assert has_namespace(port), f"{node} has lost the namespace"
            eventually(f"{node} lists the persistent instance", lambda port=port: listed(port, "persistent") == 1)
        eventually("another persistent instance is registered", lambda: keep_persistent("127.0.0.3"))


def survives_its_containers():
    with cluster():
        with Load():
            killed = container("rollcall1")
            run("docker", "kill", killed)
            run("docker", "start", killed)
            eventually("a killed node is ready again", all_ready)

            # Another container takes the former address, so the new container gets another one.
            former = address("rollcall2")
            compose("rm", "--stop", "--force", "rollcall2")
            start("taker", "--network", f"{Place.project}_default", "debian:bookworm-slim", "sleep", "600")
            compose("up", "-d", "--no-deps", "rollcall2")
            assert address("rollcall2") != former, "the new container has the former address"
            eventually("a node at another address is ready", all_ready)
        run("docker", "rm", "-f", "taker")

        compose("down")
        compose("up", "-d")
        eventually("all nodes are ready after a full stop", all_ready)


def link_formats():
    """The formats of the links that the last node has opened."""
    log = run("docker", "logs", container("rollcall3"))
    return {int(number) for number in re.findall(r"link is up .* format=(\d+)", log)}


def is_updated_node_by_node():
    """Updates the nodes to a version that speaks a newer format to members, and takes them back."""
    with cluster(), Load():
        (present,) = link_formats()
        for version, files, format_number in [("next", NEXT, present + 1), ("former", NEXT[:1], present)]:
            for node in NODES:
                compose("up", "-d", "--no-deps", node, files=files)
                eventually(f"{node} is ready in the {version} version", all_ready)
            formats = link_formats()
            assert formats == {format_number}, f"links of the {version} version have the formats {formats}"
