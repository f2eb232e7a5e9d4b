"""Thousands of gRPC connections of Nacos clients, served by one thread.

It speaks only as much HTTP/2 as that needs. Response headers are skipped, because Nacos has its errors in the body.
"""

import contextlib
import functools
import json
import selectors
import socket
import struct
import threading
import time
from typing import Any

DATA, HEADERS, RESET, SETTINGS, PING, WINDOW_UPDATE = 0, 1, 3, 4, 6, 8
END_STREAM = ACK = 1
END_HEADERS = 4
INITIAL_WINDOW_SIZE = 4
FIRST_WINDOW, OUR_WINDOW, LARGEST_FRAME = 65_535, 1 << 30, 16_384
PUSH_STREAM = 1
TIMEOUT_SECONDS = 120


def _field(number: int, value: bytes) -> bytes:
    head, length = bytearray([number << 3 | 2]), len(value)
    while length > 127:
        head.append(length & 127 | 128)
        length >>= 7
    return bytes([*head, length]) + value


def _fields(message: bytes) -> dict[int, bytes]:
    """Each field of a `Payload` and of its parts has a length."""
    fields, at = {}, 0
    while at < len(message):
        number, length, shift = message[at] >> 3, 0, 0
        while True:
            at += 1
            length |= (message[at] & 127) << shift
            shift += 7
            if message[at] < 128:
                break
        fields[number] = message[at + 1 : at + 1 + length]
        at += 1 + length
    return fields


def _frame(kind: int, flags: int, stream: int, data: bytes = b"") -> bytes:
    return len(data).to_bytes(3) + struct.pack(">BBI", kind, flags, stream) + data


@functools.cache
def _selector() -> selectors.BaseSelector:
    selector = selectors.DefaultSelector()

    def read() -> None:
        while True:
            for key, _ in selector.select():
                key.data()

    threading.Thread(target=read, daemon=True).start()
    return selector


class Connection:
    """A client that is set up, and acknowledges each push. Threads may share it."""

    def __init__(self, port: int, ip: str = "127.0.0.1", application: str = "bench") -> None:
        self._ip = ip
        self._socket = socket.create_connection(("127.0.0.1", port), TIMEOUT_SECONDS, (ip, 0))
        self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self._changed = threading.Condition()
        self._unread = bytearray()
        self._received = {PUSH_STREAM: bytearray()}
        self._ended: set[int] = set()
        self._last_stream = PUSH_STREAM
        # Bytes sent less bytes granted, by stream. Stream 0 is the connection.
        self._in_flight = {0: 0, PUSH_STREAM: 0}
        self._stream_window = FIRST_WINDOW
        self._taken = 0
        self._is_open = True
        self._socket.sendall(
            b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
            + _frame(SETTINGS, 0, 0, struct.pack(">HI", INITIAL_WINDOW_SIZE, OUR_WINDOW))
            + _frame(WINDOW_UPDATE, 0, 0, OUR_WINDOW.to_bytes(4))
        )
        # Only now: a server may send its settings at once, and their acknowledgement must not overtake the preface.
        _selector().register(self._socket, selectors.EVENT_READ, self._read)
        self.id = json.loads(self.request("ServerCheckRequest", {}, opens=PUSH_STREAM))["connectionId"]
        labels = {"source": "sdk", "module": "naming", "AppName": application}
        with self._changed:
            self._send(PUSH_STREAM, "ConnectionSetupRequest", {"clientVersion": "Nacos-Java-Client:v2.5.1", "labels": labels})
        # Not every server acknowledges the set-up.
        deadline = time.monotonic() + TIMEOUT_SECONDS
        while json.loads(self.request("HealthCheckRequest", {}))["resultCode"] != 200:
            if time.monotonic() > deadline:
                raise ConnectionError("the server does not accept the set-up")
            time.sleep(0.002)

    def request(self, kind: str, body: dict[str, Any], opens: int = 0) -> bytes:
        """The body of the response. `opens` is a stream of pushes to open first."""
        with self._changed:
            head = self._headers(opens, "/BiRequestStream/requestBiStream") if opens else b""
            stream = self._last_stream = self._last_stream + 2
            self._received[stream], self._in_flight[stream] = bytearray(), 0
            self._send(stream, kind, body, head + self._headers(stream, "/Request/request"))
            self._changed.wait_for(lambda: stream in self._ended or not self._is_open, TIMEOUT_SECONDS)
            self._ended.discard(stream)
            del self._in_flight[stream]
            message = self._received.pop(stream)
        if not message:
            raise ConnectionError(f"{kind} has got no response")
        return _fields(_fields(bytes(message[5:]))[3])[2]

    def close(self) -> None:
        with self._changed:
            if self._is_open:
                self._is_open = False
                _selector().unregister(self._socket)
                self._socket.close()
                self._changed.notify_all()

    @staticmethod
    def _headers(stream: int, path: str) -> bytes:
        headers = {":method": "POST", ":scheme": "http", ":path": path, ":authority": "bench"}
        headers |= {"content-type": "application/grpc", "te": "trailers"}
        literals = (f"\0{chr(len(name))}{name}{chr(len(value))}{value}" for name, value in headers.items())
        return _frame(HEADERS, END_HEADERS, stream, "".join(literals).encode())

    def _send(self, stream: int, kind: str, body: dict[str, Any], head: bytes = b"") -> None:
        """Sends one message after the frames of `head`. The reading thread sends on the stream of pushes, so that never waits."""
        metadata = _field(3, kind.encode()) + _field(8, self._ip.encode())
        payload = _field(2, metadata) + _field(3, _field(2, json.dumps(body, separators=(",", ":")).encode()))
        rest = b"\0" + len(payload).to_bytes(4) + payload

        def room() -> int:
            free = min(FIRST_WINDOW - self._in_flight[0], self._stream_window - self._in_flight[stream], LARGEST_FRAME)
            return LARGEST_FRAME if stream == PUSH_STREAM else max(free, 0)

        while rest:
            size = room()
            part, rest = rest[:size], rest[size:]
            flags = 0 if rest or stream == PUSH_STREAM else END_STREAM
            self._socket.sendall(head + (_frame(DATA, flags, stream, part) if part else b""))
            head = b""
            self._in_flight[0] += len(part)
            self._in_flight[stream] += len(part)
            if rest and not self._changed.wait_for(room, TIMEOUT_SECONDS):
                raise ConnectionError(f"the server does not read {kind}")

    def _read(self) -> None:
        with self._changed:
            with contextlib.suppress(OSError, LookupError, ValueError):
                if data := self._socket.recv(1 << 18):
                    self._unread += data
                    while len(self._unread) >= (end := 9 + int.from_bytes(self._unread[:3])):
                        kind, flags, stream = struct.unpack_from(">BBI", self._unread, 3)
                        self._take(kind, flags, stream, bytes(self._unread[9:end]))
                        del self._unread[:end]
                    self._changed.notify_all()
                    return
            self.close()

    def _take(self, kind: int, flags: int, stream: int, data: bytes) -> None:
        if kind == DATA and stream in self._received:
            self._received[stream] += data
            self._acknowledge_pushes()
            self._taken += len(data)
            if self._taken > OUR_WINDOW // 2:
                self._socket.sendall(_frame(WINDOW_UPDATE, 0, 0, self._taken.to_bytes(4)))
                self._taken = 0
        elif kind == WINDOW_UPDATE and stream in self._in_flight:
            self._in_flight[stream] -= int.from_bytes(data)
        elif kind == SETTINGS and not flags & ACK:
            self._stream_window = dict(struct.iter_unpack(">HI", data)).get(INITIAL_WINDOW_SIZE, self._stream_window)
            self._socket.sendall(_frame(SETTINGS, ACK, 0))
        elif kind == PING and not flags & ACK:
            self._socket.sendall(_frame(PING, ACK, 0, data))
        if stream in self._received and (kind == RESET or (kind in (DATA, HEADERS) and flags & END_STREAM)):
            self._ended.add(stream)

    def _acknowledge_pushes(self) -> None:
        pushes = self._received[PUSH_STREAM]
        while len(pushes) >= (end := 5 + int.from_bytes(pushes[1:5])):
            payload = _fields(bytes(pushes[5:end]))
            del pushes[:end]
            kind, body = _fields(payload[2])[3].decode(), json.loads(_fields(payload[3])[2])
            answer = {"resultCode": 200, "requestId": body.get("requestId")}
            self._send(PUSH_STREAM, kind.removesuffix("Request") + "Response", answer)
