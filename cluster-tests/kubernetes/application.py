"""Registers, subscribes and listens with the official Python client. `load.py` describes the output."""

import asyncio
import os
import sys

from v2.nacos import (
    ClientConfigBuilder,
    GRPCConfig,
    Instance,
    NacosConfigService,
    NacosNamingService,
    RegisterInstanceParam,
    SubscribeServiceParam,
)


async def print_list(instances: list[Instance]) -> None:
    print("list", *(instance.ip for instance in instances if instance.healthy), flush=True)


async def print_content(_namespace: str, _group: str, _name: str, content: str) -> None:
    print("content", content, flush=True)


async def main(server: str, folder: str, name: str, ip: str) -> None:
    # With the default timeout the client can cancel its own listening: see docs/reference/guarantees.md.
    builder = ClientConfigBuilder().grpc_config(GRPCConfig(capability_negotiation_timeout=7500))
    settings = builder.server_address(server).log_dir(folder).cache_dir(f"{folder}/cache").build()
    # By default the client hides an empty list from the application.
    settings.set_update_cache_when_empty(True)
    naming = await NacosNamingService.create_naming_service(settings)
    await naming.subscribe(SubscribeServiceParam(service_name=name, subscribe_callback=print_list))
    await naming.register_instance(RegisterInstanceParam(service_name=name, ip=ip, port=8080))
    configurations = await NacosConfigService.create_config_service(settings)
    await configurations.add_listener(name, "DEFAULT_GROUP", print_content)
    # The input ends together with the process that started this one.
    await asyncio.to_thread(sys.stdin.read)
    os._exit(0)


asyncio.run(main(*sys.argv[1:]))
