"""A Kerberos login that is sent again on another connection."""

from __future__ import annotations

import os
import socket
import struct
import sys

from . import process
from .credentials import Login
from .process import Failure

SASL_HANDSHAKE = 17
# Prints the first token of a GSSAPI login to the service in the argument, in hexadecimal, with the default ticket cache.
FIRST_TOKEN = """
import ctypes as c, sys
class Buffer(c.Structure):
    _fields_ = [("length", c.c_size_t), ("value", c.c_void_p)]
gss, text = c.CDLL("libgssapi_krb5.so.2"), c.create_string_buffer(sys.argv[1].encode())
minor, name, context, token = c.byref(c.c_uint32()), c.c_void_p(), c.c_void_p(), Buffer()
kind = c.c_void_p.in_dll(gss, "GSS_C_NT_HOSTBASED_SERVICE")
assert gss.gss_import_name(minor, c.byref(Buffer(len(text.value), c.addressof(text))), kind, c.byref(name)) == 0
assert gss.gss_init_sec_context(minor, None, c.byref(context), name, None, 42, 0, None, None, None, c.byref(token), None, None) == 1
print(c.string_at(token.value, token.length).hex())
"""


def check(login: Login, environment: dict[str, str]) -> str:
    host, port = login.bootstrap.rsplit(":", 1)

    def new_token() -> bytes:
        argv = [sys.executable, "-c", FIRST_TOKEN, f"{login.service}@{host}"]
        return bytes.fromhex(process.run(argv, 60, env=os.environ | environment))

    def is_answered(token: bytes) -> bool:
        with socket.create_connection((host, int(port)), 60) as connection, connection.makefile("rb") as answers:
            def exchange(frame: bytes) -> bytes:
                connection.sendall(struct.pack(">i", len(frame)) + frame)
                return answers.read(int.from_bytes(answers.read(4), "big"))

            # After version 0 of the handshake, tokens are frames of their own, and a refusal closes the connection.
            if exchange(struct.pack(">hhihh6s", SASL_HANDSHAKE, 0, 1, -1, 6, b"GSSAPI"))[4:6] != b"\0\0":
                raise Failure("the handshake for GSSAPI is refused")
            return bool(exchange(token))

    first, second = new_token(), new_token()
    # The options of the request are not signed. This copy differs in their last bit, which has no meaning.
    altered = first.replace(bytes.fromhex("03050020000000"), bytes.fromhex("03050020000001"), 1)
    if altered == first:
        raise Failure("the token has other options than mutual authentication")
    answered = [is_answered(token) for token in (first, first, altered, second, first)]
    if answered != [True, False, False, True, False]:
        raise Failure(f"a token, its copy, an altered copy, a new token and the first again are answered: {answered}")
    return "a token is accepted once; its copies are refused, even with other options"
