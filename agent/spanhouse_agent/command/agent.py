"""The running agent, composed of its parts."""

from __future__ import annotations

import asyncio
import logging
import time
from contextlib import suppress

from spanhouse_agent import __version__
from spanhouse_agent.assignment.assignment import Assignment, AssignmentFile
from spanhouse_agent.assignment.clock import CorrectedClock
from spanhouse_agent.assignment.poller import Poller
from spanhouse_agent.checks.probe import find_capabilities
from spanhouse_agent.checks.readiness import Readiness
from spanhouse_agent.checks.scheduler import Scheduler
from spanhouse_agent.command import reports
from spanhouse_agent.command.data_directory import lock_directory, read_id, record_orderly_stop
from spanhouse_agent.command.enrolment import Enrolment, prepare_token
from spanhouse_agent.command.gossip import create_node
from spanhouse_agent.command.options import Options
from spanhouse_agent.command.state import StateReporter
from spanhouse_agent.command.status import STATUS_FILE, Status
from spanhouse_agent.delivery.access import CollectorAccess, visible_url
from spanhouse_agent.delivery.delivery import Delivery
from spanhouse_agent.prometheus.scraper import TargetScrapers
from spanhouse_agent.prometheus.target import Target
from spanhouse_agent.scrapers.host import APPLICATIONS, NETWORK, SCRAPERS, SYSTEM, HostScrapers
from spanhouse_agent.telemetry import Point

_SHUTDOWN_SECONDS = 1.6
_START_SECONDS = 4.0  # for the collector's time and the local address, which the first points should have
_STATUS_SECONDS = 1.0

logger = logging.getLogger(__name__)


class Agent:
    """An agent. Raises ValueError for invalid options, and OSError or CannotStart for an unusable data directory."""

    def __init__(self, options: Options, *, is_local: bool = False) -> None:
        self._options = options
        self._target_scrapers = TargetScrapers(_read_scrape_targets(options), options.targets)
        self._clock = CorrectedClock()
        lock_directory(options.data_dir)
        token_file = prepare_token(options)
        access = CollectorAccess(
            key_file=token_file or options.key_file,
            tenant=options.tenant,
            ca_file=options.ca_file,
            tls_cert=options.tls_cert,
            tls_key=options.tls_key,
            timeout=options.collector_timeout,
        )
        scrapers = SCRAPERS if options.scrapers is None else options.scrapers
        directory = options.data_dir
        self._scrapers = HostScrapers(
            scrapers, options.processes, options.host_root, mounts_file=directory / "mounts.json"
        )
        (directory / STATUS_FILE).unlink(missing_ok=True)
        self._id = read_id(directory)
        self._enrolment = Enrolment(options, self._id, access) if token_file else None
        self._may_get_secrets = is_local or self._enrolment is not None
        self._delivery = Delivery(
            [options.collectors, *options.copies],
            access,
            directory=directory / "spool",
            spool_size=options.spool_size,
            resource=reports.describe_resource(options, self._id, options.address),
        )
        self._readiness = Readiness(options.targets)
        self._scheduler = Scheduler(
            location=options.location,
            targets=options.targets,
            emit=self._delivery.emit,
            clock=self._clock,
            seconds_since_collector=access.seconds_since_response,
            poll_interval=options.poll_interval,
            on_result=self._readiness.record,
        )
        identity = {"agent": self._id, "location": options.location, "region": options.region, "zone": options.zone}
        collectors = [visible_url(collector) for collector in options.collectors]
        file = AssignmentFile(
            directory / "checks.json", location=options.location, collectors=collectors, is_used=options.save_checks
        )
        copies = [collector for copy in options.copies for collector in copy]
        self._poller = Poller(
            options.collectors, identity, access, file, self._clock, copies=copies, interval=options.poll_interval
        )
        self._state = StateReporter(self._poller, self._readiness, self._delivery.emit, self._clock)
        self._gossip = create_node(options, self._id, self._last_server_contact)
        self._assignment = Assignment()
        self._started_at = self._clock.steady()
        self._series = reports.OpenSeries()
        self._dropped: dict[str, int] = {}
        self._reported_at = 0

    async def run(self) -> None:
        """Report and run checks until the task is cancelled."""
        collector, _ = self._delivery.last_delivery()
        logger.info(
            "agent %s (%s) in location %s reports to %s", self._id, __version__, self._options.location, collector
        )
        self._delivery.start()
        has_polled, has_address = asyncio.Event(), asyncio.Event()
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(self._poll(has_polled))
            tasks.create_task(self._follow_address(has_address))
            tasks.create_task(self._write_status())
            if self._gossip:
                tasks.create_task(self._gossip.run())
            with suppress(TimeoutError):
                async with asyncio.timeout(_START_SECONDS):
                    await has_polled.wait()
                    await has_address.wait()
            self._apply_assignment()
            tasks.create_task(self._scheduler.run())
            tasks.create_task(self._readiness.run())
            tasks.create_task(self._state.report_changes())
            tasks.create_task(self._report())
            tasks.create_task(self._target_scrapers.run(self._delivery, self._clock))

    def close(self, *, is_failure: bool) -> None:
        """Deliver or store the remaining data. An agent that fails leaves its series open, like one that is killed."""
        if not is_failure:
            if self._gossip:
                self._gossip.leave()
            self._delivery.emit(self._series.replace([], self._clock()), ())
            self._state.end_series()
            record_orderly_stop(self._options.data_dir)
        self._delivery.close(_SHUTDOWN_SECONDS)
        logger.info("stopped; %d bytes wait on disk for the next start", self._delivery.stored_bytes())

    def _last_server_contact(self) -> float:
        # A copy can be any backend. One that assigns the checks is a server of the same failover group.
        return max(self._delivery.last_delivery()[1], self._delivery.accepted_at(self._poller.source))

    async def _poll(self, has_polled: asyncio.Event) -> None:
        while True:
            self._update_capabilities()
            # If requests for checks fail, the answer tells whether the host was removed.
            if self._enrolment and (not has_polled.is_set() or self._enrolment.problems or self._poller.problems):
                await asyncio.to_thread(self._enrolment.attempt)
            pause = await asyncio.to_thread(self._poller.poll)
            self._apply_assignment()
            has_polled.set()
            await asyncio.sleep(pause)

    def _update_capabilities(self) -> None:
        """Tell the collectors what the agent can run. A permission or a library can be added without a restart."""
        capabilities = ",".join([*find_capabilities(), *(["secrets"] if self._may_get_secrets else [])])
        self._poller.identity["capabilities"] = capabilities
        self._delivery.resource = {**self._delivery.resource, reports.CAPABILITIES: capabilities}

    def _apply_assignment(self) -> None:
        if (assignment := self._poller.assignment) is not self._assignment:
            if assignment.checks or self._assignment.checks:
                logger.info("running %d checks of version %s", len(assignment.checks), assignment.version)
            self._assignment = assignment
            self._scheduler.update(assignment.checks)
            self._readiness.update(assignment.checks)

    async def _follow_address(self, has_address: asyncio.Event) -> None:
        if self._options.address:
            has_address.set()
            return
        async for address in reports.follow_address(self._options.collectors, retry=self._options.interval):
            self._delivery.resource = {**self._delivery.resource, reports.ADDRESS: address}
            has_address.set()

    async def _report(self) -> None:
        intervals = {
            SYSTEM: self._options.system_interval or self._options.interval,
            NETWORK: self._options.network_interval or self._options.interval,
            APPLICATIONS: self._options.interval,
        }
        own_points: list[Point] = []
        async for groups in reports.follow_intervals(intervals):
            now = self._clock()
            points = await asyncio.to_thread(self._scrapers.scrape, now, groups)
            if self._gossip:
                self._gossip.observe(points)
            if APPLICATIONS in groups:  # servers expect these points at `interval`, and otherwise call the host silent
                own_points = self._own_points(now)
                self._state.report()
            self._delivery.emit(self._series.replace([*points, *own_points], now), ())
            self._delivery.send_now()

    def _own_points(self, now: int) -> list[Point]:
        collector, _ = self._delivery.last_delivery()
        dropped = self._delivery.dropped()
        losses = list(reports.count_dropped(dropped, self._dropped, self._reported_at or now, now))
        for loss in losses:
            logger.warning("%d points and spans were dropped (%s)", loss.value, loss.attributes["reason"])
        self._dropped, self._reported_at = dropped, now
        checks = {"version": self._assignment.version, "collector": collector}
        points = [
            Point(reports.UPTIME, now, (self._clock.steady() - self._started_at) / 1e9),
            Point(reports.CHECKS, now, len(self._assignment.checks), checks),
            Point(reports.SPOOL_SIZE, now, self._delivery.stored_bytes()),
            *losses,
        ]
        if self._clock.difference is not None:
            points.append(Point(reports.CLOCK_OFFSET, now, self._clock.difference))
        return points

    async def _write_status(self) -> None:
        """Write the status after each report, and when the health changes."""
        written: object = None
        while True:
            collector, last_delivery = self._delivery.last_delivery()
            problems = [*self._delivery.problems(), *self._poller.problems, *self._target_scrapers.problems]
            if self._enrolment:
                problems = [*self._enrolment.problems, *problems]
            self._state.count_errors(problems)
            if (state := (problems, bool(last_delivery), self._assignment.version, self._reported_at)) != written:
                written = state
                status = Status(
                    id=self._id,
                    location=self._options.location,
                    checks=len(self._assignment.checks),
                    collector=collector,
                    last_delivery=last_delivery,
                    stored_bytes=self._delivery.stored_bytes(),
                    dropped=self._delivery.dropped(),
                    clock_difference=self._clock.difference or 0.0,
                    problems=problems,
                    expires=time.time() + 3 * self._options.interval + 60,
                )
                with suppress(OSError):  # `status` reports that the file is old
                    await asyncio.to_thread(status.write, self._options.data_dir)
            await asyncio.sleep(_STATUS_SECONDS)


def _read_scrape_targets(options: Options) -> list[Target]:
    if not options.scrape:
        return []
    from spanhouse_agent.command.scrape_targets import read_targets  # YAML needs memory, and many agents have no file

    return read_targets(options.scrape)
