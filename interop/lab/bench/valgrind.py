"""A workaround that lets Ottla run under Valgrind."""

import ctypes
import errno
import platform
import struct

from ..process import Failure

PRCTL_NUMBERS = {"x86_64": 157, "aarch64": 167}
PR_SET_SECCOMP, SECCOMP_MODE_FILTER, PR_SET_NO_NEW_PRIVS, PR_GET_AUXV = 22, 2, 38, 0x41555856
LOAD, JUMP_IF_EQUAL, RETURN, ERRNO, ALLOW = 0x20, 0x15, 0x06, 0x50000, 0x7FFF0000
# Offsets in `struct seccomp_data`.
CALL, FIRST_ARGUMENT = 0, 16


def hide_vdso() -> None:
    """Makes prctl(PR_GET_AUXV) fail in this process and its children, as it does before Linux 6.4.

    Valgrind unmaps the vDSO, but that call still returns its address, so rustix's clock_gettime would crash. Without the call,
    rustix reads /proc/self/auxv, which Valgrind corrects.
    """
    if platform.machine() not in PRCTL_NUMBERS:
        raise Failure(f"the number of prctl on {platform.machine()} is unknown")
    rules = [(LOAD, 0, 0, CALL), (JUMP_IF_EQUAL, 0, 3, PRCTL_NUMBERS[platform.machine()]), (LOAD, 0, 0, FIRST_ARGUMENT),
             (JUMP_IF_EQUAL, 0, 1, PR_GET_AUXV), (RETURN, 0, 0, ERRNO | errno.EINVAL), (RETURN, 0, 0, ALLOW)]
    code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *it) for it in rules))
    prctl = ctypes.CDLL(None, use_errno=True).prctl
    prctl.argtypes = [ctypes.c_int, ctypes.c_ulong, ctypes.c_char_p, ctypes.c_ulong, ctypes.c_ulong]
    program = struct.pack("HP", len(rules), ctypes.addressof(code))
    if prctl(PR_SET_NO_NEW_PRIVS, 1, None, 0, 0) or prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, program, 0, 0):
        raise Failure(f"cannot install a seccomp filter: {errno.errorcode[ctypes.get_errno()]}")
