"""An OAuth provider on loopback, over HTTP and HTTPS: keys, tokens, introspection and user information."""

from __future__ import annotations

import base64
import hashlib
import json
import re
import ssl
import threading
from dataclasses import dataclass
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any
from urllib.parse import parse_qsl, unquote_plus

from .. import process

Claims = dict[str, Any]

# The credentials of the brokers, and the secret of every client, which needs encoding.
BROKER_ID, BROKER_SECRET, BROKER_TOKEN = "kafka", "broker-secret", "broker-token"
CLIENT_SECRET = "s+c:r/t="
# The DER prefix of a SHA-256 digest in an RSA signature (RFC 8017, 9.2).
SHA_256_INFO = bytes.fromhex("3031300d060960864801650304020105000420")


@dataclass
class Token:
    text: str
    claims: Claims
    # Whether introspection reports it as active.
    is_active: bool
    user_info: Claims


def encode(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


class Provider:
    """A client whose id starts with `app-N` gets token N. The same RSA key signs the tokens and the certificate of the provider."""

    def __init__(self, work: Path) -> None:
        self.certificate, key = work / "provider.pem", work / "provider.key"
        process.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-noenc", "-subj", "/CN=provider", "-days", "2",
                     "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", self.certificate], 60)
        text = process.run(["openssl", "rsa", "-in", key, "-noout", "-text"], 60)
        numbers = {name: int(re.sub(r"[\s:]", "", digits), 16) for name, digits in re.findall(r"(\w+):\n((?: +.*\n)+)", text)}
        self._modulus, self._exponent = numbers["modulus"], numbers["privateExponent"]
        self.tokens: list[Token] = []
        self._servers = [ThreadingHTTPServer(("127.0.0.1", 0), self._handler()) for _ in range(2)]
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(self.certificate, key)
        self._servers[1].socket = context.wrap_socket(self._servers[1].socket, server_side=True)
        self.http = f"http://127.0.0.1:{self._servers[0].server_port}"
        self.https = f"https://127.0.0.1:{self._servers[1].server_port}"
        for server in self._servers:
            threading.Thread(target=server.serve_forever, daemon=True).start()

    def close(self) -> None:
        for server in self._servers:
            server.shutdown()
            server.server_close()

    def key(self) -> Claims:
        """The public key, without an id or a use."""
        return {"kty": "RSA", "n": encode(self._modulus.to_bytes(256, "big")), "e": "AQAB"}

    def sign(self, header: Claims, claims: Claims) -> str:
        signed = ".".join(encode(json.dumps(part).encode()) for part in (header, claims))
        digest = SHA_256_INFO + hashlib.sha256(signed.encode()).digest()
        padded = int.from_bytes(b"\x01" + b"\xff" * (253 - len(digest)) + b"\0" + digest, "big")
        return f"{signed}.{encode(pow(padded, self._exponent, self._modulus).to_bytes(256, 'big'))}"

    def _answer(self, path: str, authorization: str, form: dict[str, str]) -> Claims | None:
        """The response to a request, or None if its credentials are wrong."""
        scheme, _, value = authorization.partition(" ")
        name, _, secret = base64.urlsafe_b64decode(value).decode().partition(":") if scheme == "Basic" else ("", "", "")
        if path == "/keys":
            key = self.key()
            return {"keys": [key | {"kid": "sig", "use": "sig"}, key | {"kid": "enc", "use": "enc"}, key | {"kid": "any"}]}
        if path == "/token" and unquote_plus(secret) == CLIENT_SECRET and form.get("scope", "kafka rw") == "kafka rw":
            token = self.tokens[int(name.split("-")[1])]
            return {"access_token": token.text, "expires_in": 3600}
        if path == "/userinfo":
            return next((token.user_info for token in self.tokens if token.text == value), None)
        if path.startswith("/introspect/") and ((name, secret) == (BROKER_ID, BROKER_SECRET) or value == BROKER_TOKEN):
            text = form.get(path.removeprefix("/introspect/"))
            return next((token.claims | {"active": token.is_active} for token in self.tokens if token.text == text), {"active": False})
        return None

    def _handler(self) -> type[BaseHTTPRequestHandler]:
        answer = self._answer

        class Handler(BaseHTTPRequestHandler):
            disable_nagle_algorithm = True

            def do_GET(self) -> None:
                form = dict(parse_qsl(self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()))
                response = answer(self.path, self.headers.get("Authorization", ""), form)
                body = json.dumps({"error": "invalid_client"} if response is None else response).encode()
                self.send_response(401 if response is None else 200)
                self.send_header("Content-Type", "application/json")
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

            do_POST = do_GET

            def log_message(self, format: str, *args: Any) -> None:
                """Requests are not logged."""

        return Handler
