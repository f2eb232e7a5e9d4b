"""Runs applications of the official Python SDK, each as a process with a loopback address of its own.

Arguments: `grpc` or `http`, the servers, and the addresses. Each application registers as `orders`, listens to `orders.txt`, and
prints its address with each content that it gets. The content `exit` ends it, and `sick` fails its health path.
"""

import asyncio
import ctypes
import http.server
import os
import signal
import socket
import socketserver
import sys
import threading

PROTOCOL, SERVERS, *ADDRESSES = sys.argv[1:]
NAME, GROUP = "orders.txt", "DEFAULT_GROUP"
END_WITH_PARENT = 1  # PR_SET_PDEATHSIG

if PROTOCOL == "grpc":
    from v2 import nacos
    from v2.nacos.utils.net_util import NetUtils
else:
    import nacos


class Health(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response_only(200 if self.path == "/health" and self.server.content != "sick" else 503)
        self.end_headers()


class Application(socketserver.ThreadingTCPServer):
    content = None

    def take(self, content):
        os.write(1, f"{self.server_address[0]} {content}\n".encode())
        if content == "exit":
            os._exit(1)
        self.content = content


async def over_grpc(application, ip, port):
    async def changed(_namespace, _group, _name, content):
        application.take(content)

    # Stands for the network interface of a machine of its own.
    NetUtils.get_local_ip = lambda: ip
    builder = nacos.ClientConfigBuilder().server_address(SERVERS).log_dir(ip).cache_dir(ip).log_level("WARNING")
    settings = builder.grpc_config(nacos.GRPCConfig(grpc_timeout=20_000)).build()
    configurations = await nacos.NacosConfigService.create_config_service(settings)
    application.take(await configurations.get_config(nacos.ConfigParam(data_id=NAME, group=GROUP)))
    await configurations.add_listener(NAME, GROUP, changed)
    naming = await nacos.NacosNamingService.create_naming_service(settings)
    await naming.register_instance(nacos.RegisterInstanceParam(service_name="orders", ip=ip, port=port))
    await asyncio.Event().wait()


def over_http(application, ip, port):
    # Stands for the network interface of a machine of its own.
    connect = socket.create_connection
    socket.create_connection = lambda address, timeout, _source: connect(address, timeout, (ip, 0))
    client = nacos.NacosClient(SERVERS, logDir=ip)
    client.set_options(default_timeout=20, snapshot_base=ip, failover_base=f"{ip}/failover")
    application.take(client.get_config(NAME, GROUP))
    client.add_config_watcher(NAME, GROUP, lambda change: application.take(change["content"]))
    client.add_naming_instance("orders", ip, port, heartbeat_interval=5)
    threading.Event().wait()


def run(ip):
    application = Application((ip, 0), Health)
    threading.Thread(target=application.serve_forever, daemon=True).start()
    if PROTOCOL == "grpc":
        asyncio.run(over_grpc(application, *application.server_address))
    else:
        over_http(application, *application.server_address)


os.register_at_fork(after_in_child=lambda: ctypes.CDLL(None).prctl(END_WITH_PARENT, signal.SIGKILL))
for address in ADDRESSES:
    if os.fork() == 0:
        run(address)
signal.pause()
