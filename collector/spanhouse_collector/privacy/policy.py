"""The privacy rules of each tenant: those of `privacy_file`, of the preset, and those that admins have saved."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path

from spanhouse_runtime.config_file import InvalidFile
from spanhouse_runtime.reloadable_file import ReloadableFile
from spanhouse_runtime.tenant import OWN_TENANT

from spanhouse_collector.config import EVERY_OTHER
from spanhouse_collector.privacy.parser import parse_rules, parse_tenants
from spanhouse_collector.privacy.rewriting import Rewriter
from spanhouse_collector.privacy.rules import Rule, Rules

_MIN_KEY_BYTES = 16
_STRICT = Path(__file__).with_name("strict.yaml")


def read_key(path: Path) -> bytes:
    """Return the key for hashes, as `spanhouse-run` reads it. Raises InvalidFile."""
    key = _read(path).strip()
    if len(key) < _MIN_KEY_BYTES:
        raise InvalidFile(f"{path} has less than {_MIN_KEY_BYTES} bytes; create a key with `openssl rand -hex 32`")
    return key


class PrivacyPolicy(ReloadableFile):
    """The rules in force. key: for the action `hash`. The constructor raises InvalidFile."""

    def __init__(self, path: Path | None = None, *, is_strict: bool = False, key: bytes | None = None) -> None:
        self.key = key
        preset = parse_rules(_read(_STRICT), "strict", None) if is_strict else []
        self._preset = [replace(rule, is_preset=True) for rule in preset]
        self._saved: dict[str, Rewriter] = {}
        super().__init__("privacy_file", [path] if path else [])

    @property
    def has_rules(self) -> bool:
        """Whether any tenant has rules."""
        return bool(self._saved) or any(self._configured.values())

    def rewriters(self, tenant: str) -> list[Rewriter]:
        """Return the lists of rules to apply to a tenant's data, one after the other."""
        return list(filter(None, (self.configured_rewriter(tenant), self._saved.get(tenant))))

    def configured_rewriter(self, tenant: str) -> Rewriter | None:
        """Return a tenant's rules from the file and the preset."""
        configured = self._configured
        return configured.get(tenant, configured[EVERY_OTHER])

    def set_saved_rules(self, rules: Mapping[str, Sequence[Rule]]) -> None:
        """Replace the saved rules of all tenants. They get what the file and the preset leave, so cannot undo them."""
        self._saved = {tenant: Rewriter(Rules(rules[tenant])) for tenant in rules if rules[tenant]}

    def _load(self) -> dict[str, object]:
        sections = parse_tenants(_read(self._paths[0]), str(self._paths[0]), self.key) if self._paths else {}
        common = [*sections.get(EVERY_OTHER, ()), *self._preset]
        lists = {tenant: [*rules, *common] for tenant, rules in sections.items()}
        # Spanhouse's alerts about itself must not depend on rules that were written for applications.
        lists |= {EVERY_OTHER: common, OWN_TENANT: sections.get(OWN_TENANT, [])}
        self._configured = {tenant: Rewriter(Rules(rules)) if rules else None for tenant, rules in lists.items()}
        return {"rules": sum(map(len, sections.values()))}


def _read(path: Path) -> bytes:
    try:
        return path.read_bytes()
    except OSError as error:
        raise InvalidFile(f"{path}: {error.strerror}") from error
