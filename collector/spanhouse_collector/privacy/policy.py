"""The privacy rules of each tenant: those of `privacy_file`, of the preset, and those that admins have saved."""

import logging
import re
from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import lru_cache, partial
from pathlib import Path

from spanhouse_runtime.config_file import InvalidFile
from spanhouse_runtime.reloadable_file import ReloadableFile
from spanhouse_runtime.tenant import DEFAULT_TENANT, OWN_TENANT

from spanhouse_collector.config import EVERY_OTHER
from spanhouse_collector.privacy import actions
from spanhouse_collector.privacy.credential_mask import CredentialMask
from spanhouse_collector.privacy.credentials import mask_credentials
from spanhouse_collector.privacy.geo import GeoFile
from spanhouse_collector.privacy.parser import parse_rules, parse_tenants
from spanhouse_collector.privacy.review import review_rules
from spanhouse_collector.privacy.rewriting import Rewriter
from spanhouse_collector.privacy.rules import Rule, Rules
from spanhouse_collector.privacy.schema import TEXT_NAMES
from spanhouse_collector.privacy.suffix_key import SuffixKey

logger = logging.getLogger(__name__)

_MIN_KEY_BYTES = 16
_STRICT = Path(__file__).with_name("strict.yaml")
_HEADING = re.compile("privacy|(privacy[-_]?)?rules", re.IGNORECASE)
# Users search for the values that rules protect, in forms that no rule recognizes.
_DROP_SEARCHES = Rewriter(Rules([Rule("drop", "self_tracing", ("url.query",))]))


def read_key(path: Path) -> bytes:
    """Return the key for hashes, as `spanhouse-run` reads it. Raises InvalidFile."""
    key = _read(path).strip()
    if len(key) < _MIN_KEY_BYTES:
        raise InvalidFile(f"{path} has less than {_MIN_KEY_BYTES} bytes; create a key with `openssl rand -hex 32`")
    return key


class PrivacyPolicy(ReloadableFile):
    """The rules in force. The constructor raises InvalidFile.

    key: for the action `hash`.
    suffix_key: for the texts that rules change. It never enters the store.
    common_key: for masked credentials and received alerts. Processes that work together replace it with a shared one.
    """

    def __init__(
        self,
        path: Path | None = None,
        *,
        is_strict: bool = False,
        masks_credentials: bool = True,
        key: bytes | None = None,
        suffix_key_path: Path | None = None,
        geo_file: GeoFile | None = None,
    ) -> None:
        self.key = key
        self.geo_file = geo_file
        self.masks_credentials = masks_credentials
        self.suffix_key = self.common_key = SuffixKey(key, suffix_key_path)
        preset = parse_rules(_read(_STRICT), "strict", None) if is_strict else []
        self._preset = [replace(rule, is_preset=True) for rule in preset]
        self._saved: dict[str, Rewriter] = {}
        super().__init__("privacy_file", [path] if path else [])

    @property
    def has_rules(self) -> bool:
        """Whether any tenant has rules."""
        return bool(self._saved) or any(self._configured.values())

    def rewriters(self, tenant: str, *, is_metrics: bool = False) -> list[Rewriter]:
        """Return the lists of rules to apply to a tenant's data, one after the other."""
        rewriters = [self.configured_rewriter(tenant)]
        if tenant == OWN_TENANT and is_metrics:
            rewriters = [self._own_metrics]
        elif tenant == OWN_TENANT and self.has_rules:
            rewriters.append(_DROP_SEARCHES)
        return list(filter(None, (*rewriters, self._saved.get(tenant))))

    def steps(self, tenant: str, *, is_metrics: bool = False) -> Sequence[Rewriter | CredentialMask]:
        """Return all that changes a tenant's data, in order: its rules, and the masking of credentials."""
        rewriters = self.rewriters(tenant, is_metrics=is_metrics)
        return _add_credential_masks(tuple(rewriters), self.common_key) if self.masks_credentials else rewriters

    def scrub(self, tenant: str, text: str) -> str:
        """Replace the credentials in a text, and other secrets if a tenant has a rule with `scrub`."""
        is_scrubbing = any(rewriter.rules.scrubbing for rewriter in self.rewriters(tenant))
        text = str(actions.scrub(text)) if is_scrubbing else text
        return mask_credentials(text) if self.masks_credentials else text

    def warnings(self, tenant: str) -> list[str]:
        """Return the probable mistakes in the file that concern a tenant. They name no other tenant."""
        warnings = self._warnings
        if warnings and warnings.keys().isdisjoint((tenant, EVERY_OTHER)):
            return ["privacy_file has rules only for other tenants"]
        return [*warnings.get(tenant, ()), *warnings.get(EVERY_OTHER, ())]

    def configured_rewriter(self, tenant: str) -> Rewriter | None:
        """Return a tenant's rules from the file and the preset."""
        configured = self._configured
        return configured.get(tenant, configured[EVERY_OTHER])

    def set_saved_rules(self, rules: Mapping[str, Sequence[Rule]]) -> None:
        """Replace the saved rules of all tenants. They get what the file and the preset leave, so cannot undo them."""
        self._saved = {tenant: self._create_rewriter(rules[tenant]) for tenant in rules if rules[tenant]}

    def find_geo_problem(self, rules: Sequence[Rule]) -> str | None:
        """Return why a rule with `geo` can add no location, after its origin."""
        for rule in rules:
            if rule.action == "geo" and self.geo_file is None:
                return f"{rule.origin}: geo needs an MMDB file: set privacy_geo_file on all servers"
        return None

    def _create_rewriter(self, rules: Sequence[Rule]) -> Rewriter:
        return Rewriter(Rules(rules), self.suffix_key, self.geo_file)

    def _load(self) -> dict[str, object]:
        sections = parse_tenants(_read(self._paths[0]), str(self._paths[0]), self.key) if self._paths else {}
        if problem := self.find_geo_problem([rule for rules in sections.values() for rule in rules]):
            raise InvalidFile(problem.replace(self._option, str(self._paths[0]), 1))
        sections, self._warnings = _review_sections(sections)
        common = [*sections.get(EVERY_OTHER, ()), *self._preset]
        lists = {tenant: [*rules, *common] for tenant, rules in sections.items()}
        lists[EVERY_OTHER] = common
        # Spanhouse's alerts about itself must not depend on rules that were written for applications.
        self._own_metrics = self._create_rewriter(sections[OWN_TENANT]) if sections.get(OWN_TENANT) else None
        self._configured = {tenant: self._create_rewriter(rules) if rules else None for tenant, rules in lists.items()}
        return {"rules": sum(map(len, sections.values()))}


@lru_cache(maxsize=64)
def _add_credential_masks(rewriters: tuple[Rewriter, ...], key: SuffixKey) -> tuple[Rewriter | CredentialMask, ...]:
    """Mask credentials last, so that conditions and hashes get them as sent. But `truncate` could disguise them."""
    rule_lists = [rewriter.rules for rewriter in rewriters]
    steps: tuple[Rewriter | CredentialMask, ...] = (*rewriters, CredentialMask(key, rule_lists))
    if any(rule.action == "truncate" for rules in rule_lists for rule in rules.rules):
        return (CredentialMask(key, covers=partial(_is_truncated, rule_lists)), *steps)
    return steps


def _is_truncated(rule_lists: Sequence[Rules], name: str) -> bool:
    steps = (rules.for_text(name) if name in TEXT_NAMES else rules.for_attribute(name) for rules in rule_lists)
    return any(rule.action == "truncate" for rules in steps for rule in rules)


def _review_sections(sections: dict[str, list[Rule]]) -> tuple[dict[str, list[Rule]], dict[str, list[str]]]:
    """Log the probable mistakes in a file. Return its rules and the warnings, both by tenant."""
    warnings = {tenant: review_rules(rules) for tenant, rules in sections.items()}
    names = ", ".join(sections)
    if _HEADING.fullmatch(names):
        warning = f"privacy_file: `{names}:` is taken for a heading, so its rules apply to all tenants; remove it"
        warnings = {EVERY_OTHER: [f"{warning}, or add `'*': []` if it is a tenant", *warnings[names]]}
        sections = {EVERY_OTHER: sections[names]}
    elif sections and sections.keys().isdisjoint((DEFAULT_TENANT, EVERY_OTHER)):
        message = "privacy_file has rules for the tenants %s, but none for default; add `'*': []` if that is intended"
        logger.warning(message, names)
    for messages in warnings.values():
        for message in messages:
            logger.warning("%s", message)
    return sections, warnings


def _read(path: Path) -> bytes:
    try:
        return path.read_bytes()
    except OSError as error:
        raise InvalidFile(f"{path}: {error.strerror}") from error
