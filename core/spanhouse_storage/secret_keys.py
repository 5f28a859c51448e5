"""The keys that encrypt secrets, and the format of an encrypted value: `encrypted:1:KEY_ID:BASE64`."""

import base64
import hmac
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING, Any

from spanhouse_storage.errors import StoreError

if TYPE_CHECKING:
    from cryptography.hazmat.primitives.ciphers.aead import AESSIV

MIN_KEY_BYTES = 32
_PREFIX = "encrypted:1:"


class UnreadableSecret(StoreError):
    """A stored secret cannot be decrypted. key_id: of the key that has encrypted it."""

    def __init__(self, message: str, key_id: str) -> None:
        super().__init__(message)
        self.key_id = key_id


@dataclass(frozen=True, slots=True)
class SecretColumn:
    """A column whose values are encrypted as a whole, so that no field with a secret can be overlooked.

    noun: what a row describes. name: the column with its name. kind: the value of the column `kind` in rows with
    secrets, if the table has other rows too. identity: SQL for what tells the versions in the table apart.
    """

    table: str
    column: str
    noun: str
    name: str
    identity: str
    kind: str = ""

    def has_secrets(self, row: Mapping[str, Any]) -> bool:
        return bool(row[self.column]) and row.get("kind", "") == self.kind

    def describe(self, row: Mapping[str, Any]) -> str:
        return f"the {self.noun} {row[self.name]!r} of the tenant {row['tenant']}"


RECEIVERS = SecretColumn("alert_acts", "body", "receiver", "key", "tenant, key, version, batch", kind="receiver")
CHECKS = SecretColumn("check_definitions", "definition", "check", "name", "tenant, name, version, length(definition)")
SECRET_COLUMNS = (RECEIVERS, CHECKS)


@dataclass(frozen=True, slots=True)
class SecretKey:
    """A key for the encryption of stored secrets.

    material: the content of a key file, which must be random.
    """

    material: bytes = field(repr=False)

    @classmethod
    def read(cls, path: Path) -> SecretKey:
        """Return the key in a file. Editors and secret managers add and remove line breaks, so these do not count."""
        content = path.read_bytes()
        return cls(content.strip() if content.isascii() else content)

    @property
    def id(self) -> str:
        return hmac.digest(self.material, b"spanhouse key id", "sha256")[:6].hex()

    def cipher(self) -> AESSIV:
        """Return AES-256-SIV. It needs no nonce, so a repeated restore or rotation writes the same values."""
        from cryptography.hazmat.primitives.ciphers.aead import AESSIV

        return AESSIV(hmac.digest(self.material, b"spanhouse secrets 1", "sha512"))


@dataclass(frozen=True, slots=True)
class SecretKeys:
    """The configured keys. There are two while a key is replaced.

    current: encrypts; without it, values stay plain text.
    previous: only decrypts.
    """

    current: SecretKey | None = None
    previous: SecretKey | None = None

    def encrypt(self, column: SecretColumn, row: Mapping[str, Any]) -> dict[str, Any]:
        """Return a row as it is to be stored. It may be encrypted already. Raises UnreadableSecret."""
        text = self.decrypt(column, row)
        if self.current and column.has_secrets(row):
            encrypted = self.current.cipher().encrypt(text.encode(), _associated_data(column, row))
            text = f"{_PREFIX}{self.current.id}:{base64.b64encode(encrypted).decode()}"
        return {**row, column.column: text}

    def decrypt(self, column: SecretColumn, row: Mapping[str, Any]) -> str:
        """Return the plain text of a stored row. Raises UnreadableSecret."""
        text: str = row[column.column]
        if not text.startswith(_PREFIX):
            return text
        key_id, _, encoded = text.removeprefix(_PREFIX).partition(":")
        key = next((key for key in (self.current, self.previous) if key and key.id == key_id), None)
        if key is None:
            raise UnreadableSecret(f"{column.describe(row)} is encrypted with the key {key_id}, {self._advice}", key_id)
        from cryptography.exceptions import InvalidTag

        try:
            return key.cipher().decrypt(base64.b64decode(encoded), _associated_data(column, row)).decode()
        except InvalidTag, ValueError:
            message = f"{column.describe(row)} was changed after the key {key_id} encrypted it; restore a backup"
            raise UnreadableSecret(message, key_id) from None

    @property
    def _advice(self) -> str:
        if self.current is None:
            return "but secrets_key_file is not set; set it to the file with that key"
        return (
            f"but secrets_key_file has the key {self.current.id}; name the file with the other key as "
            "secrets_key_file, or as secrets_previous_key_file to change the key"
        )


def _associated_data(column: SecretColumn, row: Mapping[str, Any]) -> list[bytes]:
    """Bind a value to its row. It is then useless in another tenant, and equal values look different."""
    return [str(value).encode() for value in (column.noun, row["tenant"], row[column.name], row["version"])]
