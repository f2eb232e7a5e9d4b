"""Stand-ins for the systems beside a node: an LDAP server, an OIDC provider and Nacos."""

import base64
import json
import socketserver
import threading
import time
import urllib.error
import urllib.request
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import padding, rsa

# The tests expect these addresses in the stored data. Nobody listens there when they run.
HOST = "127.0.0.79"
ISSUER = f"http://{HOST}:8080"
NACOS_PORT, PORT_BEHIND_NACOS = 8848, 8858
LOGIN_FLAGS = [
    *["--ldap-urls", f"ldap://{HOST}:3389", "--ldap-base-dn", "dc=example", "--ldap-bind-dn", "cn=rollcall"],
    *["--ldap-bind-password", "searching", "--oidc-issuer", ISSUER, "--oidc-client-id", "rollcall"],
]
KEY = rsa.generate_private_key(65537, 2048)


def serve_all() -> None:
    socketserver.ThreadingTCPServer.allow_reuse_address = socketserver.ThreadingTCPServer.daemon_threads = True
    for server in [
        socketserver.ThreadingTCPServer((HOST, 3389), Directory),
        ThreadingHTTPServer((HOST, 8080), Provider),
        ThreadingHTTPServer((HOST, NACOS_PORT), Nacos),
    ]:
        threading.Thread(target=server.serve_forever, daemon=True).start()


def ber(tag: int, *parts: bytes) -> bytes:
    content = b"".join(parts)
    return bytes([tag, 0x82]) + len(content).to_bytes(2, "big") + content


class Directory(socketserver.StreamRequestHandler):
    """Takes each password, and finds `ann` in the group `cn=shop` with each search for her."""

    def handle(self) -> None:
        success = ber(0x0A, b"\0") + ber(4) + ber(4)
        values = [(b"uid", b"ann"), (b"memberOf", b"cn=shop"), (b"entryUUID", b"id-of-ann")]
        attributes = ber(0x30, *(ber(0x30, ber(4, name), ber(0x31, ber(4, value))) for name, value in values))
        while head := self.rfile.read(2):
            length = head[1] if head[1] < 0x80 else int.from_bytes(self.rfile.read(head[1] - 0x80), "big")
            request = self.rfile.read(length)
            number, operation = request[:3], request[3]
            if operation == 0x60:
                self.wfile.write(ber(0x30, number, ber(0x61, success)))
            elif operation == 0x63:
                if b"\4\3ann" in request:
                    self.wfile.write(ber(0x30, number, ber(0x64, ber(4, b"uid=ann,dc=example"), attributes)))
                self.wfile.write(ber(0x30, number, ber(0x65, success)))


def encoded(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


def bearer_token() -> str:
    """A token of the provider for `bob` in the group `platform`."""
    now = int(time.time())
    claims = {"iss": ISSUER, "sub": "7", "aud": "rollcall", "iat": now, "exp": now + 600}
    parts = [{"alg": "RS256", "kid": "1"}, claims | {"preferred_username": "bob", "groups": ["platform"]}]
    signed = ".".join(encoded(json.dumps(part).encode()) for part in parts)
    return f"{signed}.{encoded(KEY.sign(signed.encode(), padding.PKCS1v15(), hashes.SHA256()))}"


class Handler(BaseHTTPRequestHandler):
    def respond(self, status: int, kind: str, body: bytes) -> None:
        self.send_response(status)
        self.send_header("Content-Type", kind)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


class Provider(Handler):
    def do_GET(self) -> None:
        modulus = encoded(KEY.public_key().public_numbers().n.to_bytes(256, "big"))
        keys = {"keys": [{"kty": "RSA", "kid": "1", "n": modulus, "e": "AQAB"}]}
        endpoints = {f"{name}_endpoint": f"{ISSUER}/{name}" for name in ["authorization", "token"]}
        discovery = {"issuer": ISSUER, "jwks_uri": f"{ISSUER}/keys", **endpoints}
        self.respond(200, "application/json", json.dumps(keys if self.path == "/keys" else discovery).encode())


class Nacos(Handler):
    """Passes requests to a second node, and hides its native API: a bridge refuses Rollcall."""

    def do_GET(self) -> None:
        if self.path.startswith("/rollcall/"):
            self.respond(404, "text/plain", b"")
            return
        body = self.rfile.read(int(self.headers.get("Content-Length", 0))) or None
        # Rollcall has no search across namespaces at this path.
        url = f"http://{HOST}:{PORT_BEHIND_NACOS}{self.path}".replace("namespaceId=*", "namespaceId=public")
        request = urllib.request.Request(url, body, dict(self.headers), method=self.command)
        try:
            response = urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request)
        except urllib.error.HTTPError as refusal:
            response = refusal
        text = response.read().replace(b":%d" % PORT_BEHIND_NACOS, b":%d" % NACOS_PORT)
        self.respond(response.status, response.headers.get("Content-Type", "text/plain"), text)

    do_POST = do_PUT = do_DELETE = do_GET
