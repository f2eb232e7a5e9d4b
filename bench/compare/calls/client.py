"""Runs the steps of calls at one server, and checks that each response is a success."""

import contextlib
import http.client
import json
import re
import selectors
import subprocess
import time
import urllib.parse
from pathlib import Path
from typing import Any

from .catalogue import Call, Step
from .grpc import TIMEOUT_SECONDS, Connection

# The field `code` of a success: in v2 and v3, in v1, and for a heartbeat.
SUCCESS_CODES = (0, 200, 10200)
PARKED_SECONDS = 0.02
N_WATCHES = 200


class CallError(Exception):
    """A response is no success, or not the expected one."""


def check(status: int, body: bytes, expected: int | None = None) -> None:
    """Nacos reports many failures with the status 200. Such responses are short, so longer ones are not parsed."""
    answer: Any = None
    with contextlib.suppress(ValueError):
        answer = json.loads(body) if len(body) < 2000 else None
    fields = answer if isinstance(answer, dict) else {"data": answer}
    if expected:
        is_success = expected in (status, fields.get("errorCode"))
    else:
        codes_agree = fields.get("code", 0) in SUCCESS_CODES and fields.get("resultCode", 200) == 200
        is_success = 200 <= status < 300 and codes_agree and fields.get("data") is not False
    if not is_success:
        raise CallError(f"{status} {body[:300].decode(errors='replace')}")


class Client:
    def __init__(self, port: int, directory: Path, program: Path | None) -> None:
        """Commands run `program` in `directory`. A server without a program is no Rollcall."""
        self.port, self.directory, self.program = port, directory, program
        self.variables: dict[str, Any] = {"port": port, "n": 0}
        self._http = http.client.HTTPConnection("127.0.0.1", port, timeout=TIMEOUT_SECONDS)
        self._connections: list[Connection] = []

    def begin(self, call: Call) -> None:
        """Each call has new connections, so that it leaves nothing on those of the next."""
        self.close()
        for step in call.given:
            self.step(step)

    def run(self, call: Call) -> int:
        """The bytes of all responses."""
        self.variables["n"] += 1
        return sum(len(self.step(step)) for step in call.steps)

    def close(self) -> None:
        self._http.close()
        while self._connections:
            self._connections.pop().close()

    def step(self, step: Step) -> bytes:
        try:
            marks = [word for word in step.words if word[0] in "~>!"]
            status, body = self._send(step.verb, [word for word in step.words if word not in marks])
            check(status, body, next((int(word[1:]) for word in marks if word[0] == "!"), None))
            for word in marks:
                if word[0] == "~" and not re.search(word[1:].encode(), body):
                    raise CallError(f"the response lacks {word[1:]}: {body[:300].decode(errors='replace')}")
                if word[0] == ">":
                    name, _, path = word[1:].partition("=")
                    self.variables[name] = _at(json.loads(body), path) if path else body
        except (CallError, OSError, http.client.HTTPException, subprocess.SubprocessError, LookupError, ValueError) as error:
            self._http.close()
            raise CallError(f"{step.route}: {error if isinstance(error, CallError) else repr(error)}") from error
        return body

    def _filled(self, text: str) -> str:
        def value(name: re.Match[str]) -> str:
            found = self.variables[name[1]]
            found = found.decode() if isinstance(found, bytes) else found
            if not isinstance(found, str):
                return json.dumps(found)
            return json.dumps(found)[1:-1] if text[0] in "{[" else found

        return re.sub(r"\$(\w+)", value, text)

    def _send(self, verb: str, words: list[str]) -> tuple[int, bytes]:
        match verb, words:
            case "wait", [seconds]:
                time.sleep(float(seconds))
            case "close", []:
                self._connections.pop().close()
            case "watches", [kind]:
                for number in range(N_WATCHES):
                    self._connections.append(Connection(self.port + 1000))
                    pattern = f"groupKeyPattern=prod>>DEFAULT_GROUP>>watched-{number}-*"
                    check(*self._send("gRPC", [kind, pattern, "watchType=WATCH", "initializing=true"]))
            case "gRPC", ["ConnectionSetupRequest"]:
                self._connections.append(Connection(self.port + 1000))
            case "gRPC", [kind, *pairs]:
                self._connections = self._connections or [Connection(self.port + 1000)]
                fields = {name: _typed(self._filled(value)) for name, value in (pair.split("=", 1) for pair in pairs)}
                return 200, self._connections[-1].request(kind, fields)
            case "rollcall", _:
                return self._command(words)
            case _:
                return self._request(verb, words[0], words[1:])
        return 200, b""

    def _command(self, words: list[str]) -> tuple[int, bytes]:
        if not self.program:
            raise CallError("this server has no commands")
        variables = {"ROLLCALL_NODE": f"127.0.0.1:{self.port}", "HOME": str(self.directory)}
        command = [str(self.program), *map(self._filled, words)]
        ended = subprocess.run(command, cwd=self.directory, env=variables, capture_output=True, timeout=600, check=False)
        if ended.returncode:
            raise CallError(f"exit code {ended.returncode}: {ended.stderr[-300:].decode(errors='replace')}")
        return 200, ended.stdout

    def _request(self, method: str, path: str, words: list[str]) -> tuple[int, bytes]:
        headers, parameters, body = {"User-Agent": "Nacos-Java-Client:v2.5.1"}, {}, None
        for word in words:
            if word[0] in "{[":
                body, headers["Content-Type"] = self._filled(word).encode(), "application/json"
            elif word[0] == "+" and path.startswith("/rollcall/"):
                body, headers["Content-Type"] = self.variables[word[1:]], "application/zip"
            elif word[0] == "+":
                head = b'--part-of-bench\r\nContent-Disposition: form-data; name="file"; filename="a.zip"\r\n\r\n'
                body = head + self.variables[word[1:]] + b"\r\n--part-of-bench--\r\n"
                headers["Content-Type"] = "multipart/form-data; boundary=part-of-bench"
            elif header := re.fullmatch(r"([\w-]+):(.*)", word):
                headers[header[1]] = header[2]
            elif word != "&":
                name, value = word.split("=", 1)
                parameters[name] = self._filled(value)
        path = re.sub(r"\{(\w+)\}", lambda name: urllib.parse.quote(parameters.pop(name[1])), path)
        query = urllib.parse.urlencode(parameters)
        if body is None and method == "POST" and not path.startswith("/rollcall/v1/"):
            body, query, headers["Content-Type"] = query.encode(), "", "application/x-www-form-urlencoded"
        context = "" if path.startswith(("/rollcall/", "/v3/console/server/state")) else "/nacos"
        self._http.request(method, f"{context}{path}?{query}".removesuffix("?"), body, headers)
        if "&" in words:
            with selectors.DefaultSelector() as selector:
                selector.register(self._http.sock, selectors.EVENT_READ)
                is_answered = selector.select(PARKED_SECONDS)
            self._http.close()
            if is_answered:
                raise CallError("the request was not parked")
            return 200, b""
        response = self._http.getresponse()
        return response.status, response.read()


def _typed(text: str) -> Any:
    return json.loads(text) if re.fullmatch(r"true|false|\d+|[{\[].*", text, re.DOTALL) else text


def _at(document: Any, path: str) -> Any:
    for key in path.split("."):
        if not isinstance(document, list | dict):
            raise CallError(f"the response lacks {path}")
        document = document[int(key)] if isinstance(document, list) else document[key]
    return document
