"""Runs the commands of the tests of logins with the official Python client over gRPC. `../README.md` lists them."""

import asyncio
import os

from v2.nacos import ClientConfigBuilder, NacosConfigService, NacosNamingService

from driver import SERVERS, addresses, obey
from grpc_client import Seen, register
from grpc_configurations import Heard, publish, text_of
from grpc_connections import connected
from grpc_tls import tls_config


class Session:
    def __init__(self, name):
        self.name = name

    async def connect(self, *settings):
        self.naming = await connected(NacosNamingService.create_naming_service, 0, *settings)
        self.configurations = await connected(NacosConfigService.create_config_service, 0, *settings)

    async def start(self, namespace: str, user: str | None = None, password: str | None = None) -> None:
        builder = ClientConfigBuilder().namespace_id(namespace).username(user).password(password)
        scheme = ""
        if "TLS_AUTHORITY" in os.environ:
            builder.tls_config(tls_config())
            scheme = "https://"
        settings = builder.server_address(",".join(scheme + server for server in SERVERS)).build()
        self.naming = await NacosNamingService.create_naming_service(settings)
        self.configurations = await NacosConfigService.create_config_service(settings)

    def cancelled(self) -> bool:
        """Whether the client has cancelled the task that serves all its listeners."""
        return self.configurations.grpc_client_proxy.listen_task.cancelled()

    async def follow(self, namespace: str, *credentials: str) -> None:
        self.naming = await connected(NacosNamingService.create_naming_service, None, namespace, *credentials)
        await self.subscribe()

    def emptied(self) -> bool:
        return self.subscriber.was_emptied

    async def register(self, service):
        await register(self.naming, service, "10.9.0.1")

    async def subscribe(self):
        self.subscriber = await Seen.by(self.naming, self.name)

    def seen(self):
        return addresses(self.subscriber.now or [])

    async def publish(self, data_id, text):
        await publish(self.configurations, data_id, text)

    async def read(self):
        return await text_of(self.configurations, self.name)

    async def listen(self):
        self.listener = await Heard.by(self.configurations, self.name)

    def heard(self):
        return self.listener.texts


if __name__ == "__main__":
    asyncio.run(obey(Session))
