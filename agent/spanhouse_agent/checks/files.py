"""The files on the agent's host that checks refer to: secrets and certificate authorities."""

from __future__ import annotations

import os
import re
import ssl
import stat
import threading
from functools import lru_cache
from pathlib import Path

from spanhouse_agent.checks.failure import Failure

SECRET = re.compile(r"\$\{file:([^}]*)\}")
_MAX_SECRET_BYTES = 64 * 1024
_loading = threading.Lock()


def insert_secrets(text: str) -> str:
    """Replace each `${file:PATH}` with the current content of the file, without white space around it."""
    return SECRET.sub(lambda match: _read_secret(match[1].strip()), text)


def tls_context(verify: bool, ca_file: str) -> ssl.SSLContext:
    """Return a shared context. This blocks while it loads authorities, which it does again when the file changes."""
    try:
        version = _regular_file(ca_file).st_mtime_ns if ca_file else 0
        with _loading:
            return _load_context(verify, ca_file, version)
    except ssl.SSLError:
        raise Failure("file", f"{ca_file} contains no certificate in PEM format") from None
    except OSError as error:
        raise _unreadable(ca_file, error) from None


@lru_cache(maxsize=256)
def _load_context(verify: bool, ca_file: str, version: int) -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN  # `ca_file` may contain an intermediate authority.
    if not verify:
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    elif ca_file:
        context.load_verify_locations(ca_file)
    else:
        context.load_default_certs()
    return context


def _read_secret(path: str) -> str:
    try:
        _regular_file(path)
        with Path(path).open("rb") as file:
            content = file.read(_MAX_SECRET_BYTES + 1)
    except OSError as error:
        raise _unreadable(path, error) from None
    if not content.strip() or len(content) > _MAX_SECRET_BYTES:
        raise Failure("file", f"the secret in {path} is empty or larger than 64 KiB")
    return content.strip().decode(errors="surrogateescape")


def _regular_file(path: str) -> os.stat_result:
    status = Path(path).stat()
    if not stat.S_ISREG(status.st_mode):  # Reading a pipe would block.
        raise Failure("file", f"{path} is not a regular file")
    return status


def _unreadable(path: str, error: OSError) -> Failure:
    return Failure("file", f"the agent cannot read {path}: {str(error.strerror).lower()}")
