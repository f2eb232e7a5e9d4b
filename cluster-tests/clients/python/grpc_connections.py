"""Creates clients over gRPC, for services and for configurations, and closes them."""

import asyncio
import os
import tempfile
from importlib.metadata import version

from v2.nacos import ClientConfigBuilder, GRPCConfig, NacosConfigService, NacosNamingService

from driver import PUBLIC, RECONNECTED, SCRATCH, SERVERS, SOON, check, until_async

# Prefix of the names of services and configurations: `py2` or `py3`.
CLIENT = "py" + version("nacos-sdk-python").partition(".")[0]
open_clients = []


async def client(node=None, namespace=PUBLIC):
    """Creates a client for the services of one node or of all."""
    return await connected(NacosNamingService.create_naming_service, node, namespace)


async def configuration_client(node=None, namespace=PUBLIC):
    """Creates a client for the configurations of one node or of all."""
    return await connected(NacosConfigService.create_config_service, node, namespace)


async def connected(create, node, namespace, user=None, password=None):
    """Creates a client and waits for its connection. It has its own cache, so that it gets nothing from others."""
    config = (
        ClientConfigBuilder()
        .server_address(",".join(SERVERS) if node is None else SERVERS[node])
        .namespace_id(namespace)
        .username(user)
        .password(password)
        .log_level("WARNING")
        .log_dir(os.path.join(SCRATCH, "log"))
        .cache_dir(tempfile.mkdtemp(prefix="cache-", dir=SCRATCH))
        .load_cache_at_start(False)
        # The default of 3 s is little for a program that runs all scenarios in one thread.
        .grpc_config(GRPCConfig(grpc_timeout=SOON * 1000))
        .build()
    )
    # By default the client ignores a push of an empty list.
    config.set_update_cache_when_empty(True)
    new = await create(config)
    open_clients.append(new)

    async def attempt():
        check(await new.server_health(), "the client says that the server is not healthy")

    await until_async("the client is connected", RECONNECTED, attempt)
    return new


async def close_clients():
    """Closes all clients at the same time, because each may wait 5 s for the tick of a timer."""
    closing, open_clients[:] = [one.shutdown() for one in open_clients], []
    for ended in await asyncio.gather(*closing, return_exceptions=True):
        # The client 2.x awaits a result that is not a coroutine, after it has done everything.
        if isinstance(ended, Exception) and not isinstance(ended, TypeError):
            raise ended
