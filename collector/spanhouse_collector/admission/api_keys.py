"""API keys of the programs that send telemetry. A key file contains only hashes of the keys, one on each line:

    NAME TENANT sha256:HEX

Keys have 256 random bits, so a slow password hash would not protect them any better.
"""

import errno
import hashlib
import hmac
import os
import re
import secrets
from collections import defaultdict
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from spanhouse_runtime.durable_files import sync_file
from spanhouse_runtime.reloadable_file import ReloadableFile
from spanhouse_storage import tenant

_PREFIX = "spanhouse_"
_RANDOM_BYTES = 32
_HASH = re.compile(r"sha256:([0-9a-f]{64})")
_NAME = re.compile(r"[A-Za-z0-9][A-Za-z0-9._@-]{0,63}")
_NOT_REPLACEABLE = (errno.EPERM, errno.EACCES, errno.EROFS, errno.EBUSY)
_HEADING = "# API keys of Spanhouse: name, tenant, hash. See `spanhouse keys --help`.\n"


class ApiKeyError(Exception):
    """Error for an invalid API key file, or for a key that cannot be added or revoked."""


@dataclass(frozen=True, slots=True)
class ApiKey:
    """An entry of an API key file: the name of the key, its tenant, and the SHA-256 hash of the key."""

    name: str
    tenant: str
    digest: bytes

    def __str__(self) -> str:
        return f"{self.name} {self.tenant} sha256:{self.digest.hex()}"


class ApiKeyFile(ReloadableFile):
    """The API keys of a file. The constructor raises ApiKeyError."""

    def __init__(self, path: Path) -> None:
        super().__init__("keys_file", [path])

    def _load(self) -> dict[str, object]:
        # By the first two bytes of their hash, for a fast search. Senders cannot choose these bytes, so the duration of
        # a search reveals nothing about valid keys.
        keys: dict[bytes, list[ApiKey]] = defaultdict(list)
        for key in read_keys(self._paths[0]):
            keys[key.digest[:2]].append(key)
        self._keys = dict(keys)
        return {"keys": sum(map(len, keys.values()))}

    def find_tenant(self, key: str) -> str | None:
        digest = _hash(key)
        key_tenant = None
        for candidate in self._keys.get(digest[:2], ()):
            if hmac.compare_digest(candidate.digest, digest):
                key_tenant = candidate.tenant
        return key_tenant


def read_keys(path: Path) -> list[ApiKey]:
    """Return the API keys of a file in order. Raises ApiKeyError, which names the line if a line is invalid."""
    try:
        lines = path.read_text("utf-8").splitlines()
    except (OSError, UnicodeDecodeError) as error:
        raise ApiKeyError(f"cannot read {path}: {getattr(error, 'strerror', None) or 'not UTF-8 text'}") from error
    keys: dict[str, ApiKey] = {}
    for number, line in enumerate(lines, 1):
        if not line.strip() or line.lstrip().startswith("#"):
            continue
        try:
            key = _parse_line(line)
        except ValueError as error:
            raise ApiKeyError(f"{path}:{number}: {error}") from error
        if keys.setdefault(key.name, key) is not key:
            raise ApiKeyError(f"{path}:{number}: duplicate key name {key.name!r}")
    return list(keys.values())


def add_key(path: Path, name: str, for_tenant: str) -> str:
    """Create an API key, append its hash to the file, which may be new, and return the key. Raises ApiKeyError."""
    key = _PREFIX + secrets.token_urlsafe(_RANDOM_BYTES)
    try:
        entry = ApiKey(_validate_name(name), _validate_tenant(for_tenant), _hash(key))
    except ValueError as error:
        raise ApiKeyError(str(error)) from error
    is_new = not path.exists()
    if not is_new and any(existing.name == name for existing in read_keys(path)):
        raise ApiKeyError(f"{path} already has a key named {name!r}")
    _append(path, f"{_HEADING if is_new else ''}{entry}\n")
    return key


def revoke_key(path: Path, name: str) -> None:
    """Remove an API key from the key file, and leave the other lines as they are. Raises ApiKeyError."""
    if all(key.name != name for key in read_keys(path)):
        raise ApiKeyError(f"{path} has no key named {name!r}")
    lines = [line for line in path.read_text("utf-8").splitlines(keepends=True) if line.split()[:1] != [name]]
    try:
        _replace_content(path.resolve(), "".join(lines))  # resolved, so that a symbolic link stays one
    except OSError as error:
        raise ApiKeyError(f"cannot write {path}: {error.strerror}") from error


def _replace_content(path: Path, text: str) -> None:
    """Replace the content of a file atomically, and keep its owner and mode. Raises OSError.

    A file that is a mount point or belongs to another user is overwritten in place.
    """
    temporary = path.with_name(f".{path.name}.new")
    status = path.stat()
    try:
        temporary.touch(0o600)
        temporary.write_text(text, "utf-8")
        os.chown(temporary, status.st_uid, status.st_gid)
        temporary.chmod(status.st_mode)
        temporary.replace(path)
    except OSError as error:
        if error.errno not in _NOT_REPLACEABLE:
            raise
        path.write_text(text, "utf-8")
    finally:
        with suppress(OSError):
            temporary.unlink()


def _append(path: Path, text: str) -> None:
    try:
        with path.open("ab+") as file:
            if file.tell() and path.read_bytes()[-1:] != b"\n":
                text = "\n" + text
            file.write(text.encode())
            file.flush()
            sync_file(file.fileno())
    except OSError as error:
        raise ApiKeyError(f"cannot write {path}: {error.strerror}") from error


def _parse_line(line: str) -> ApiKey:
    fields = line.split()
    if len(fields) != 3:
        raise ValueError("expected `NAME TENANT sha256:HEX`")
    digest = _HASH.fullmatch(fields[2])
    if digest is None:
        raise ValueError("the hash must be sha256: and 64 hexadecimal digits")
    return ApiKey(_validate_name(fields[0]), _validate_tenant(fields[1]), bytes.fromhex(digest[1]))


def _validate_name(name: str) -> str:
    if not _NAME.fullmatch(name):
        raise ValueError(
            f"invalid key name {name!r:.80}: use 1 to 64 letters, digits and . _ @ -, beginning with a letter or digit"
        )
    return name


def _validate_tenant(name: str) -> str:
    try:
        return tenant.tenant_of(name)
    except ValueError:  # its message is about the HTTP header
        raise ValueError(
            f"invalid tenant {name!r:.80}: use 1 to 64 letters, digits and . _ -, beginning with a letter or digit"
        ) from None


def _hash(key: str) -> bytes:
    return hashlib.sha256(key.encode(errors="surrogateescape")).digest()
