"""All scrapers of an agent, with the limits of a report."""

from __future__ import annotations

import logging
from collections import Counter
from collections.abc import Callable, Collection, Iterable, Sequence
from functools import partial
from pathlib import Path
from typing import TypeAlias

from spanhouse_agent.scrapers.containers import ContainerScraper
from spanhouse_agent.scrapers.counts import scrape_connections, scrape_process_count
from spanhouse_agent.scrapers.devices import DiskScraper, NetworkScraper
from spanhouse_agent.scrapers.filesystems import FilesystemScraper
from spanhouse_agent.scrapers.isolation import IsolatedCalls
from spanhouse_agent.scrapers.machine import CpuScraper, scrape_load, scrape_memory, scrape_system
from spanhouse_agent.scrapers.processes import ProcessScraper
from spanhouse_agent.scrapers.virtual_machines import VirtualMachineScraper
from spanhouse_agent.telemetry import Point

logger = logging.getLogger(__name__)

Scraper: TypeAlias = Callable[[int], Iterable[Point]]

SCRAPERS = (
    "cpu",
    "load",
    "memory",
    "filesystem",
    "disk",
    "network",
    "system",
    "connections",
    "process_count",
    "containers",
    "virtual_machines",
)
"""The names of the built-in scrapers."""
SYSTEM, NETWORK, APPLICATIONS = "system", "network", "applications"
"""The groups of scrapers, each of which has an interval. Programs and plug-ins are applications."""
_GROUPS = dict.fromkeys(SCRAPERS, SYSTEM) | {"network": NETWORK, "connections": NETWORK}
MAX_SERIES = 10
MAX_POINTS = 95
"""Leaves room for the agent's own metrics in a report of 100 points."""
_FILE_SYSTEM_SHARE = 17  # the points of five file systems; those of further ones are added to a report
_ENTRY_POINTS = "spanhouse_agent_scrapers"


class HostScrapers:
    """Reads the metrics of the host. Raises ValueError for invalid arguments.

    names: of built-in scrapers and of plug-ins. processes: names of programs. root: where the file system of the host
    is mounted. timeout: seconds after which a scraper is left out of a report. mounts_file: see WritableMounts.
    """

    def __init__(
        self,
        names: Sequence[str],
        processes: Sequence[str] = (),
        root: Path = Path("/"),
        *,
        timeout: float = 5.0,
        mounts_file: Path | None = None,
    ) -> None:
        if root != Path("/") and not (root / "proc/1").is_dir():
            raise ValueError(f"{root} is not the root directory of a host: it has no proc/1")
        processes = list(dict.fromkeys(processes))
        if len(processes) > MAX_SERIES:
            raise ValueError(f"processes has {len(processes)} names, but at most {MAX_SERIES} are possible")
        built_in: dict[str, Scraper] = {
            "cpu": CpuScraper(),
            "load": scrape_load,
            "memory": scrape_memory,
            "filesystem": FilesystemScraper(root, timeout / 2, mounts_file),
            "disk": DiskScraper(root),
            "network": NetworkScraper(root),
            "system": scrape_system,
        }
        # These get what programs and plug-ins leave of a report.
        last: dict[str, Scraper] = {
            "connections": partial(scrape_connections, root),
            "process_count": partial(scrape_process_count, root),
            "containers": ContainerScraper(root),
            "virtual_machines": VirtualMachineScraper(root, timeout / 2),
        }
        # In the order in which they get a share of the report.
        self._scrapers = {name: scraper for name, scraper in built_in.items() if name in names}
        if processes:
            self._scrapers["processes"] = ProcessScraper(processes, root)
        self._scrapers |= {name: _find_plugin(name) for name in names if name not in SCRAPERS}
        for name in filter(names.__contains__, last):
            # Plug-ins had these names first. They run only if the option lists them.
            self._scrapers[name] = last[name] if names == SCRAPERS else _find_plugin(name, last[name])
        self._calls = IsolatedCalls[list[Point]]("the scraper", timeout)
        self._results: dict[str, list[Point]] = {name: [] for name in self._scrapers}
        self._limited_metrics: set[str] = set()

    def scrape(self, now_ns: int, groups: Collection[str] = (SYSTEM, NETWORK, APPLICATIONS)) -> list[Point]:
        """Run the scrapers of some groups, and return the latest points of all, because they share the limits.

        Counters begin with the second run. Blocks for at most the timeout.
        """
        names = [name for name in self._scrapers if _GROUPS.get(name, APPLICATIONS) in groups]
        new_results = self._calls.run({name: partial(_run, self._scrapers[name], now_ns) for name in names})
        self._results |= {name: new_results.get(name, []) for name in names}
        results = dict(self._results)
        # The limits do not apply to these: a machine or file system that was left out could fail unnoticed.
        machines, file_systems = results.pop("virtual_machines", []), results.pop("filesystem", [])
        room = MAX_POINTS - min(len(file_systems), _FILE_SYSTEM_SHARE)
        report: list[Point] = []
        series: Counter[str] = Counter()
        for point in (point for points in results.values() for point in points):
            name = point.metric.name
            series[name] += 1
            if series[name] <= MAX_SERIES and len(report) < room:
                report.append(point)
            elif name not in self._limited_metrics:
                self._limited_metrics.add(name)
                message = (
                    "leaving out points of %s: a report has at most %d series per metric and %d points of scrapers"
                )
                logger.warning(message, name, MAX_SERIES, MAX_POINTS)
        return report + file_systems + machines


def _run(scraper: Scraper, now: int) -> list[Point]:
    return list(scraper(now))


def _find_plugin(name: str, default: Scraper | None = None) -> Scraper:
    # Most agents have no plug-in, and these imports cost several megabytes.
    from importlib.metadata import entry_points

    plugins = entry_points(group=_ENTRY_POINTS)
    if name not in plugins.names:
        if default:
            return default
        raise ValueError(f"there is no scraper {name!r}; choose from {', '.join([*SCRAPERS, *sorted(plugins.names)])}")
    from spanhouse_agent.scrapers.plugins import PluginScraper

    return PluginScraper(plugins[name])
