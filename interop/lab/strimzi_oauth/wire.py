"""A login on a connection of its own, which sends any bytes as its token."""

from __future__ import annotations

import socket
import struct

from ..process import Failure

SASL_HANDSHAKE, SASL_AUTHENTICATE, CREATE_DELEGATION_TOKEN = 17, 36, 38
SASL_AUTHENTICATION_FAILED, INVALID_PRINCIPAL_TYPE = 58, 67


def principal(port: int, mechanism: str, message: str) -> str | None:
    """The principal of the login, as the owner of a delegation token. None if the login is refused."""
    with socket.create_connection(("127.0.0.1", port), timeout=60) as connection, connection.makefile("rb") as reader:

        def call(key: int, body: bytes) -> tuple[int, bytes]:
            """Sends version 1 of a request. Returns the error code of its response, and the rest."""
            request = struct.pack(">hhih", key, 1, 0, -1) + body
            connection.sendall(struct.pack(">i", len(request)) + request)
            response = reader.read(int.from_bytes(reader.read(4), "big"))
            if len(response) < 6:
                raise Failure(f"port {port} closed the connection instead of answering API {key}")
            return int.from_bytes(response[4:6], "big"), response[6:]

        call(SASL_HANDSHAKE, struct.pack(">h", len(mechanism)) + mechanism.encode())
        code, rest = call(SASL_AUTHENTICATE, struct.pack(">i", len(message.encode())) + message.encode())
        if code == 0 and b"invalid_token" in rest:
            code, _ = call(SASL_AUTHENTICATE, struct.pack(">ib", 1, 1))
        if code == SASL_AUTHENTICATION_FAILED:
            return None
        # The renewer has an invalid type, so that no token is stored. The refusal still names the owner.
        code, rest = call(CREATE_DELEGATION_TOKEN, struct.pack(">ih1sh1sq", 1, 1, b"X", 1, b"x", -1))
        if code != INVALID_PRINCIPAL_TYPE:
            raise Failure(f"port {port} answered CreateDelegationToken with error {code}")
        parts = []
        for _ in ("type", "name"):
            end = 2 + int.from_bytes(rest[:2], "big")
            parts.append(rest[2:end].decode())
            rest = rest[end:]
        return ":".join(parts)
