"""Fills a server from a seed. What the calls name, such as the service `orders`, is the same at each size."""

import contextlib
import hashlib
import io
import json
import random
import zipfile
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from typing import Any

from ..servers import PASSWORD, wait_until
from .catalogue import Call, Step
from .client import CallError, Client, check
from .grpc import Connection

# The usual installation. It has a connection for each service.
N_SERVICES, N_CONFIGURATIONS, N_USERS, N_PROMPTS = 300, 2000, 50, 100
# Of one service.
N_INSTANCES = N_SUBSCRIBERS = 10
N_LISTENED, N_POLLED, N_VERSIONS = 5, 3000, 5
NAMESPACES = ("prod",) * 6 + ("test", "dev", "staging", "demo")
GROUP = "DEFAULT_GROUP"
WORDS = ("billing", "cart", "catalog", "gateway", "ledger", "mail", "profile", "search", "shipping", "tax")
# Saves hashing a password for each user.
PASSWORD_HASH = "$2a$10$" + "." * 53

# Probes of idle clients would be most of a server's idle load.
SETTINGS = (
    ("ROLLCALL_DETECT_AFTER", "30m"),
    ("ROLLCALL_DROP_AFTER", "40m"),
    ("RNACOS_GRPC_DETECTION_TIMEOUT_SECOND", "1800"),
)


@dataclass(frozen=True)
class Installation:
    seed: int
    scale: float
    """1 is the usual installation. Below 0.1, some pages are not full."""
    content_scale: float = 1

    def count(self, usual: int) -> int:
        return round(usual * self.scale)

    def name(self, number: int) -> str:
        """Four names begin with `orders-`."""
        word = "orders" if number < 5 else random.Random(f"{self.seed} name {number}").choice(WORDS)
        return f"{word}-{number:05}" if number else word

    def content(self, number: int, version: int = N_VERSIONS) -> str:
        """At full scale, YAML of 2 to 30 KB, and of 10 KB for the first."""
        chance = random.Random(f"{self.seed} content {number}")
        n_entries = round(self.content_scale * (20 * 15 ** chance.random() if number else 100))
        entry = "{0}{1}:\n  url: http://{0}.example:{2}/api\n  timeout: {1}\n  enabled: true\n  pool:\n    size: {2}\n"
        entries = (entry.format(chance.choice(WORDS), index, chance.randrange(1000, 9999)) for index in range(n_entries))
        return f"version: {version}\n" + ("cache: redis-old\n" if number < 5 else "") + "".join(entries)

    def key(self, number: int) -> dict[str, str]:
        return {"dataId": f"{self.name(number)}.yaml", "group": GROUP, "tenant": NAMESPACES[number % 10]}

    def service(self, number: int) -> dict[str, str]:
        number %= self.count(N_SERVICES)
        return {"namespace": NAMESPACES[number % 10], "groupName": GROUP, "serviceName": self.name(number)}

    def instance(self, host: int, service: int) -> dict[str, Any]:
        """Every second service has Dubbo's metadata, and the others have Spring's."""
        metadata = {"preserved.register.source": "SPRING_CLOUD", "version": "1.4.2", "zone": f"zone-{host % 3}"}
        if service % 2:
            metadata = {f"dubbo.{word}.{part}": f"{word}-{service % 7}" for word in WORDS for part in ("methods", "side")}
        fixed = {"weight": 1.0, "healthy": True, "enabled": True, "ephemeral": True, "clusterName": "DEFAULT"}
        return {"ip": _ip(host), "port": 8080, "metadata": metadata} | fixed

    @contextlib.contextmanager
    def filled(self, client: Client, preparation: list[Call]) -> Iterator[None]:
        """The instances, subscriptions and listeners stay until the end. Another server may lack the optional parts."""
        with contextlib.ExitStack() as stack:
            stack.callback(client.close)
            digests = self._publish(client)
            for name in dict.fromkeys(NAMESPACES):
                with _optional(client):
                    _post(client, f"/v1/console/namespaces customNamespaceId={name} namespaceName={name} namespaceDesc=bench")
            n_hosts = self.count(N_SERVICES)
            hosts = [stack.enter_context(_connection(client.port, _ip(host), self.name(host))) for host in range(n_hosts)]
            self._connect(hosts, digests)
            client.variables |= self._variables(digests) | {"client": hosts[0].id}
            client.close()
            with _optional(client):
                self._add_users(client)
            with _optional(client):
                for number in range(self.count(N_PROMPTS)):
                    _post(client, f"/v3/admin/ai/prompt namespaceId=prod promptKey={self.name(number)} version=1.0.0 template=Hi")
            for call in preparation:
                with _optional(client):
                    client.run(call)
            yield

    def _publish(self, client: Client) -> list[str]:
        """The MD5 of each configuration. One of twenty has a history."""

        def publish(number: int) -> str:
            attributes = {"type": "yaml", "appName": self.name(number).partition("-")[0]}
            attributes["config_tags"] = "pay" if number < 5 else WORDS[number % 7]
            for version in range(N_VERSIONS if number % 20 else 1, N_VERSIONS + 1):
                content = self.content(number, version)
                _ask(connection, "ConfigPublishRequest", self.key(number) | {"content": content, "additionMap": attributes})
            return hashlib.md5(content.encode()).hexdigest()

        def is_writable() -> bool:
            with contextlib.suppress(CallError):
                return bool(publish(1))
            return False

        # Nacos with Derby runs into lock time-outs when publications with tags overlap.
        with _connection(client.port) as connection, ThreadPoolExecutor(8 if client.program else 1) as threads:
            # A server may list instances before it has elected itself leader.
            wait_until(is_writable, 30, 0.2)
            return list(threads.map(publish, range(self.count(N_CONFIGURATIONS))))

    def _connect(self, hosts: list[Connection], digests: list[str]) -> None:
        """All register before the first subscribes, which saves pushes."""
        for host, connection in enumerate(hosts):
            for service in range(host, host + N_INSTANCES):
                registration = {"type": "registerInstance", "instance": self.instance(host, service % len(hosts))}
                _ask(connection, "InstanceRequest", self.service(service) | registration)
        for host, connection in enumerate(hosts):
            for service in range(host + N_INSTANCES, host + N_INSTANCES + N_SUBSCRIBERS):
                _ask(connection, "SubscribeServiceRequest", self.service(service) | {"subscribe": True, "clusters": ""})
            numbers = {*range(host * N_LISTENED, (host + 1) * N_LISTENED), *([0] if host < N_SUBSCRIBERS else [])}
            listened = [self.key(number) | {"md5": digests[number]} for number in sorted(numbers)]
            _ask(connection, "ConfigBatchListenRequest", {"listen": True, "configListenContexts": listened})

    def _add_users(self, client: Client) -> None:
        for number in range(self.count(N_USERS)):
            name = self.name(number)
            user = "/rollcall/users passwordHash=$hash" if client.program and number else "/v1/auth/users password=$password"
            _post(client, f"{user} username={name}")
            _post(client, f"/v1/auth/roles username={name} role={name}")
            _post(client, f"/v1/auth/permissions role={name} resource=prod:*:naming/{name} action=rw")

    def _variables(self, digests: list[str]) -> dict[str, Any]:
        """Keys beyond those of the installation are of configurations that do not exist."""
        polled = [self.key(number) | {"md5": "".join(digests[number : number + 1])} for number in range(N_POLLED)]
        lines = ["{dataId}\2{group}\2{md5}\2{tenant}\1".format_map(key) for key in polled]
        files = {f"{GROUP}/imported-{number}.yaml": self.content(number + 5) for number in range(20)}
        creation = {"content": self.content(0), "type": "yaml", "baseVersion": "0"}
        return {
            "password": PASSWORD,
            "hash": PASSWORD_HASH,
            "content": self.content(0),
            "former": self.content(0, 1),
            "oneKey": lines[0],
            "manyKeys": "".join(lines),
            "oneContext": json.dumps(polled[:1]),
            "manyContexts": json.dumps(polled),
            "instance": json.dumps(self.instance(0, 0)),
            "instances": json.dumps([self.instance(host, 1) for host in range(100)]),
            "hundredFiles": [creation | {"name": f"set{number}"} for number in range(100)],
            "archive": _zip(files),
            "skill": _zip({"SKILL.md": "---\nname: orders\ndescription: Finds orders.\n---\n" + self.content(0)}),
        }


def _ip(host: int) -> str:
    return f"127.1.{host // 250}.{host % 250 + 1}"


def _connection(port: int, ip: str = "127.0.0.1", application: str = "bench") -> contextlib.closing[Connection]:
    return contextlib.closing(Connection(port + 1000, ip, application))


def _optional(client: Client) -> contextlib.AbstractContextManager[None]:
    return contextlib.nullcontext() if client.program else contextlib.suppress(CallError)


def _post(client: Client, words: str) -> None:
    client.step(Step("POST", tuple(words.split())))


def _ask(connection: Connection, kind: str, body: dict[str, Any]) -> None:
    check(200, connection.request(kind, body))


def _zip(files: dict[str, str]) -> bytes:
    packed = io.BytesIO()
    with zipfile.ZipFile(packed, "w", zipfile.ZIP_DEFLATED) as archive:
        for name, text in files.items():
            archive.writestr(name, text)
    return packed.getvalue()
