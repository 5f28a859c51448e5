"""The targets of a `prometheus.yml`."""

from __future__ import annotations

import logging
import os
import re
from collections.abc import Iterable, Iterator
from itertools import chain
from pathlib import Path
from string import Template
from typing import Any, TypeAlias
from urllib.parse import quote, urlencode

from spanhouse_agent.checks.check import Check, Expectations
from spanhouse_agent.checks.connection import parse_endpoint
from spanhouse_agent.checks.failure import Failure
from spanhouse_agent.command.options import CannotStart
from spanhouse_agent.command.scrape_schema import INCLUDED_FILE, MAIN_FILE, ScrapeFile
from spanhouse_agent.prometheus.target import Target

Settings: TypeAlias = dict[str, Any]

_INTERVAL_MS = 60_000
_TIMEOUT_MS = 10_000
# Prometheus has no limits by default, but one target must not take all memory of an agent.
_SAMPLE_LIMIT = 50_000
_BODY_SIZE_LIMIT = 16 << 20
_ADDRESS = re.compile(r"(?:[\w.-]+|\[[0-9a-fA-F:.]+\])(?::\d+)?")

logger = logging.getLogger(__name__)


def read_targets(path: Path) -> list[Target]:
    """Return the targets of a file and of those that it includes. Raises CannotStart with all their problems."""
    main = ScrapeFile(path, MAIN_FILE)
    files = [main]
    for pattern in main.settings.get("scrape_config_files", ()):
        files += [ScrapeFile(match, INCLUDED_FILE) for match in sorted(pattern.parent.glob(pattern.name))]
    jobs: dict[str, list[Target]] = {}
    for file in files:
        for index, job in enumerate(file.settings.get("scrape_configs", ())):
            name = job.get("job_name")
            try:
                if not name or name in jobs:
                    raise ValueError("each job needs a job_name of its own")
                jobs[name] = list(_create_targets(_inherit(job, main.settings.get("global", {}))))
            except (ValueError, Failure) as error:
                file.problems.append(f"scrape_configs[{name or index}]: {error}")
    if problems := [f"{file.path}: {'; '.join(file.problems)}" for file in files if file.problems]:
        raise CannotStart("; ".join(problems))
    if not any(jobs.values()):
        raise CannotStart(f"{path}: no job in scrape_configs has static_configs with targets")
    return _without_duplicates(chain.from_iterable(jobs.values()))


def _without_duplicates(targets: Iterable[Target]) -> list[Target]:
    """Keep one of equal targets, and warn about different ones that write to the same series."""
    groups: dict[frozenset[tuple[str, str]], list[Target]] = {}
    for target in targets:
        group = groups.setdefault(frozenset(target.labels.items()), [])
        if target in group:
            continue
        if group:
            urls = group[0].request.public_target, target.request.public_target
            logger.warning("%s and %s have the same labels, so their series mix; give each its own instance", *urls)
        group.append(target)
    return list(chain.from_iterable(groups.values()))


def _inherit(job: Settings, defaults: Settings) -> Settings:
    """Complete a job with the section `global`. As in Prometheus, only an inherited timeout shrinks to the interval."""
    default_interval = defaults.get("scrape_interval") or _INTERVAL_MS
    default_timeout = defaults.get("scrape_timeout") or min(_TIMEOUT_MS, default_interval)
    interval = job.get("scrape_interval") or default_interval
    timeout = job.get("scrape_timeout") or min(default_timeout, interval)
    if timeout > interval:
        raise ValueError("scrape_timeout is longer than scrape_interval")
    return defaults | job | {"scrape_interval": interval, "scrape_timeout": timeout}


def _create_targets(job: Settings) -> Iterator[Target]:
    if len(methods := job.keys() & {"basic_auth", "authorization", "bearer_token", "bearer_token_file"}) > 1:
        raise ValueError(f"set only one of {', '.join(sorted(methods))}")
    if job.get("scrape_native_histograms"):
        logger.warning("job %r: ignoring scrape_native_histograms; the agent reads classic histograms", job["job_name"])
    basic_auth = ""
    if account := job.get("basic_auth"):
        basic_auth = f"{account.get('username', '')}:{_secret(account, 'password')}"
    templates = job.get("external_labels", {})
    external_labels = {name: Template(text).safe_substitute(os.environ) for name, text in templates.items()}
    for group in job.get("static_configs", ()):
        for address in group.get("targets", ()):
            labels = {"job": job["job_name"], "instance": address, **group.get("labels", {})}
            yield Target(
                request=_create_request(job, _url(job, address, labels)),
                basic_auth=basic_auth,
                labels={name: value for name, value in labels.items() if not name.startswith("__")},
                external_labels=external_labels,
                honor_labels=job.get("honor_labels", False),
                honor_timestamps=job.get("honor_timestamps", True),
                sample_limit=job.get("sample_limit", _SAMPLE_LIMIT),
                body_size_limit=job.get("body_size_limit", _BODY_SIZE_LIMIT),
            )


def _url(job: Settings, address: str, labels: dict[str, str]) -> str:
    if not _ADDRESS.fullmatch(address):
        raise ValueError(f"expected a target such as db:9100 or [fd00::5]:9100, not {address.rpartition('@')[2]!r}")
    parse_endpoint(address, default_port=80)  # validates the numbers
    scheme = labels.get("__scheme__") or job.get("scheme", "http")
    if scheme.lower() not in ("http", "https"):
        raise ValueError("the scheme must be http or https")
    path = labels.get("__metrics_path__") or job.get("metrics_path", "/metrics")
    path = quote(path.removeprefix("/"), safe="/:@$&+,;=")
    overrides = {name.removeprefix("__param_"): value for name, value in labels.items() if name.startswith("__param_")}
    query = urlencode(job.get("params", {}) | overrides, doseq=True)
    return f"{scheme}://{address}/{path}?{query}".removesuffix("?")


def _create_request(job: Settings, url: str) -> Check:
    headers = {}
    authorization = job.get("authorization", {})
    if token := _secret(authorization, "credentials") or _secret(job, "bearer_token"):
        headers["Authorization"] = f"{authorization.get('type', 'Bearer')} {token}"
    tls = job.get("tls_config", {})
    return Check(
        name=job["job_name"],
        type="http",
        target=url,
        interval_ms=job["scrape_interval"],
        timeout_ms=job["scrape_timeout"],
        headers=headers,
        follow_redirects=job.get("follow_redirects", True),
        verify=not tls.get("insecure_skip_verify"),
        ca_file=str(tls.get("ca_file", "")),
        client_certificate=_secret(tls, "cert"),
        client_key=_secret(tls, "key"),
        expect=Expectations(status=[(200, 200)]),
    )


def _secret(settings: Settings, key: str) -> str:
    """Return the value of KEY, or a reference to KEY_file, which each scrape reads again."""
    if not (file := settings.get(f"{key}_file")):
        return str(settings.get(key, ""))
    if key in settings:
        raise ValueError(f"set only one of {key}, {key}_file")
    return f"${{file:{file}}}"
