"""Registers an instance with the official Python SDK, and stays connected.

Arguments: the URL of the server, the password of `nacos`, and the files of the CA, a certificate and its key.
"""

import asyncio
import sys

from v2 import nacos


async def main(url: str, password: str, authority: str, certificate: str, key: str) -> None:
    tls = nacos.TLSConfig(enabled=url.startswith("https:"), ca_file=authority, cert_file=certificate, key_file=key)
    builder = nacos.ClientConfigBuilder().server_address(url).username("nacos").password(password).tls_config(tls)
    settings = builder.grpc_config(nacos.GRPCConfig(grpc_timeout=20_000)).timeout_ms(20_000).build()
    naming = await nacos.NacosNamingService.create_naming_service(settings)
    await naming.register_instance(nacos.RegisterInstanceParam(service_name="orders", ip="127.0.0.1", port=1))
    print("registered", flush=True)
    await asyncio.Event().wait()


asyncio.run(main(*sys.argv[1:]))
