"""Scenarios over TLS with the official Python client 3.x, which always shows a certificate."""

import os
import tempfile

from v2.nacos import ClientConfigBuilder, GRPCConfig, NacosConfigService, NacosNamingService, TLSConfig

from driver import LARGE_TEXT, SCRATCH, SERVERS, SOON, addresses, check, main, until_async
from grpc_client import Seen, register
from grpc_configurations import everywhere, publish

NAME = "py-tls"


def tls_config() -> TLSConfig:
    return TLSConfig(
        enabled=True,
        ca_file=os.environ["TLS_AUTHORITY"],
        cert_file=os.environ["TLS_CERTIFICATE"],
        key_file=os.environ["TLS_KEY"],
    )


def at(node):
    return (
        ClientConfigBuilder()
        # Without the scheme the client sends its password in clear text.
        .server_address(f"https://{SERVERS[node]}")
        .username("nacos")
        .password(os.environ["ADMIN_PASSWORD"])
        .tls_config(tls_config())
        .log_dir(os.path.join(SCRATCH, "log"))
        .cache_dir(tempfile.mkdtemp(prefix="cache-", dir=SCRATCH))
        .grpc_config(GRPCConfig(grpc_timeout=SOON * 1000))
        .build()
    )


async def naming():
    provider, consumer = [await NacosNamingService.create_naming_service(at(node)) for node in (0, 1)]
    seen = await Seen.by(consumer, NAME)
    await register(provider, NAME, "10.9.0.1")

    async def attempt():
        check(addresses(seen.now or []) == ["10.9.0.1:8080"], f"it has {seen.now}")

    await until_async("the subscriber has the instance", SOON, attempt)


async def config():
    clients = [await NacosConfigService.create_config_service(at(node)) for node in (0, 1)]
    await publish(clients[0], NAME, LARGE_TEXT)
    await everywhere(clients, NAME, LARGE_TEXT)


if __name__ == "__main__":
    main(None, {"tls_naming": naming, "tls_config": config}, alone={}, without={})
