"""20 outages and 20 harmless situations, written from public reports without knowledge of the rules.

The cases are model-labelled, and must not be changed after a run. A report gives the kind of event; the system, the
numbers, the time and the deadline are invented. Post-mortems were read as summarised in
https://github.com/danluu/post-mortems. `owner/repository#1` is an issue or a pull request on GitHub, read as an
excerpt.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Any

from benchmarks.detection.model import (
    ALL,
    DAY,
    FOREVER,
    FRIDAY,
    HOUR,
    MONDAY,
    SATURDAY,
    SUNDAY,
    TUESDAY,
    WEDNESDAY,
    WEEK,
    WORKING_DAYS,
    Call,
    Case,
    Change,
    Operation,
)


def _db(name: str = "SELECT", ms: float = 7) -> Operation:
    return Operation("db", name, ms=ms, errors=0.0001, spread=0.7, kind="database")


def _forge(scale: float = 1.0) -> tuple[Operation, ...]:
    return (
        Operation("web", "GET /repo", 18 * scale, ms=70, spread=0.6, bursts=1, not_found=0.02, calls=(Call("db"),)),
        Operation("web", "POST /issues", 3 * scale, ms=120, calls=(Call("db INSERT"),)),
        Operation("web", "GET /search", 3 * scale, ms=30, calls=(Call("search"),)),
        Operation("search", "GET /query", ms=180, spread=0.6, errors=0.001),
        _db(),
        _db("INSERT", 12),
    )


def _builds(rate: float = 8, capacity: float = 40) -> tuple[Operation, ...]:
    return (
        Operation("api", "GET /builds", 15, ms=55, bursts=1),
        Operation("api", "POST /hooks", rate, ms=35, calls=(Call("runner"),)),
        Operation("runner", "process builds", ms=1200, spread=0.6, errors=0.004, kind="consumer", capacity=capacity),
    )


def _site(rate: float) -> tuple[Operation, ...]:
    return (
        Operation("site", "GET /page", 0.85 * rate, ms=55, spread=0.6, not_found=0.015),
        Operation("site", "POST /form", 0.15 * rate, ms=160, spread=0.5),
    )


def _storage(rate: float = 25) -> tuple[Operation, ...]:
    return (
        Operation("gateway", "GET /object", rate, ms=15, not_found=0.02, calls=(Call("store", share=0.6),)),
        Operation("gateway", "PUT /object", rate / 6, ms=25, calls=(Call("store PUT"),)),
        Operation("store", "GET", ms=45, errors=0.0005, kind="external"),
        Operation("store", "PUT", ms=110, errors=0.0005, kind="external"),
    )


def _office(rate: float, off_hours: float) -> tuple[Operation, ...]:
    forms = Operation(
        "forms", "GET /forms", rate, ms=90, hours=(7.5, 18), days=WORKING_DAYS, off_hours=off_hours, not_found=0.01
    )
    return (forms, replace(forms, name="POST /forms", rate=rate / 5, ms=240, not_found=0))


def _job(name: str, every: int, ms: float, **more: Any) -> Operation:
    return Operation("cron", name, every=every, ms=ms, errors=0, spread=0.25, tail=0, kind="job", **more)


OUTAGES = (
    # A changed column type fails each scan of the distributor, so no work is handed out (CircleCI, 41890).
    Case(
        "distributor-fails-each-scan",
        (*_site(15), _job("distribute jobs", 1, 900)),
        (Change("cron", start=-0.5, errors=1, slower=0.2, exception="SchemaError", minutes=100, is_release=True),),
        deadline=10,
        weekday=MONDAY,
        hour=18.8,
    ),
    # A firewall rule in front of the site blocks most legitimate requests (CircleCI, 53208).
    Case(
        "firewall-blocks-most-users",
        _forge(1.3),
        (Change("web", traffic=0.15, minutes=95),),
        deadline=20,
        history=3 * DAY,
        weekday=FRIDAY,
        hour=11.3,
        zone=-5,
    ),
    # A generated file is good or bad by turns, until it is always bad (Cloudflare, 18 November 2025).
    Case(
        "bad-file-comes-and-goes",
        _site(50),
        (
            Change("site", errors=0.85, exception="TooManyFeatures", pulse=(5, 10), minutes=60),
            Change("site", start=60, errors=0.85, exception="TooManyFeatures", minutes=90),
        ),
        deadline=5,
        weekday=TUESDAY,
        hour=11.4,
    ),
    # New credentials go to the wrong environment, and the old ones are removed (Cloudflare, 21 March 2025).
    Case(
        "rotated-credentials-are-missing",
        _storage(),
        (
            Change("store PUT", errors=1, slower=0.2, exception="AuthenticationError", ramp=3, minutes=67),
            Change("store GET", errors=0.55, exception="AuthenticationError", ramp=3, minutes=67),
        ),
        deadline=8,
        weekday=FRIDAY,
        hour=21.6,
    ),
    # Production points to a staging build of a shared store, which answers 401 (Cloudflare, 30 October 2023).
    Case(
        "shared-store-answers-401",
        (
            Operation("pages", "GET /site", 16, ms=25, not_found=0.02, calls=(Call("kv"),)),
            Operation("access", "GET /session", 7, ms=35, calls=(Call("kv"),)),
            Operation("kv", "GET /key", ms=9, errors=0.0005),
        ),
        (Change("kv", status=401, minutes=37, is_release=True),),
        deadline=10,
        weekday=MONDAY,
        hour=19.9,
    ),
    # A dashboard bug floods the tenant service, which then fails for everybody (Cloudflare, 12 September 2025).
    Case(
        "dashboard-floods-tenant-service",
        (
            Operation("api", "GET /zones", 14, ms=50, calls=(Call("tenants"),)),
            Operation("api", "GET /organizations", 3, ms=30, calls=(Call("tenants"),)),
            Operation("tenants", "GET /tenant", ms=20, errors=0.0005),
        ),
        (
            Change("tenants", errors=0.4, added_ms=2000, exception="Overloaded", ramp=6, minutes=75),
            Change("api GET /organizations", traffic=15, ramp=5, minutes=75),
        ),
        deadline=10,
        weekday=FRIDAY,
        hour=17.9,
    ),
    # A split broker cluster loses a tenth of the writes of background jobs (GitHub, October 2020).
    Case(
        "tenth-of-job-writes-fail",
        (
            Operation("web", "GET /repo", 20, ms=70, bursts=1),
            Operation("web", "POST /push", 12, ms=110, calls=(Call("jobs"),)),
            Operation("jobs", "POST /enqueue", ms=10, errors=0.0005),
        ),
        (Change("jobs", errors=0.1, exception="NotLeaderForPartition", minutes=152),),
        deadline=30,
        weekday=FRIDAY,
        hour=21.5,
    ),
    # After an upgrade, the database has no statistics, and every query reads from disk (CircleCI, 53113).
    Case(
        "stale-statistics-slow-queries",
        _forge(),
        (Change("db SELECT", slower=150, minutes=100),),
        deadline=10,
        weekday=FRIDAY,
        hour=22.1,
    ),
    # A timeout closes the consumers of a queue one by one, until none is left (CircleCI, 40274).
    Case(
        "consumers-drop-off-one-by-one",
        _builds(10, 30),
        (Change("runner", capacity=0, ramp=60, minutes=4 * HOUR),),
        deadline=75,
        weekday=WEDNESDAY,
        hour=9.5,
    ),
    # The hooks of a recovering partner arrive at once, and the queue slows to one build a minute (CircleCI,
    # hr0mm9xmm3x6).
    Case(
        "queue-collapses-after-surge",
        _builds(),
        (Change("runner", capacity=0.03, slower=8, minutes=4 * HOUR), Change("api POST /hooks", added=40, minutes=15)),
        deadline=20,
        weekday=WEDNESDAY,
        hour=13.2,
        zone=-7,
    ),
    # DNS breaks at one site, and code search is entirely down while the rest works (GitHub, October 2024).
    Case(
        "only-code-search-is-down",
        _forge(),
        (Change("search", is_down=True, minutes=4 * HOUR),),
        deadline=15,
        weekday=FRIDAY,
        hour=5.9,
    ),
    # A partner's cleanup job deletes resources, and chat requests fail more and more (GitHub, July 2024).
    Case(
        "partner-deletes-model-servers",
        (
            Operation("assistant", "POST /chat", 5, ms=60, calls=(Call("model"),)),
            Operation("assistant", "GET /threads", 12, ms=40),
            Operation(
                "model", "POST", ms=3500, spread=0.8, errors=0.02, bursts=2, kind="external", exception="Timeout"
            ),
        ),
        (Change("model", errors=0.6, exception="DeploymentNotFound", ramp=25, minutes=3 * HOUR),),
        deadline=30,
        weekday=SATURDAY,
        hour=0.2,
    ),
    # One internal client exhausts a global limit, so the reads of all customers are throttled (Google, Filestore).
    Case(
        "global-limit-throttles-everybody",
        (
            Operation("filestore", "GET /instances", 22, ms=60, not_found=0.01),
            Operation("filestore", "POST /instances", 1, ms=400),
        ),
        (
            Change("filestore GET /instances", status=429, share=0.95, slower=0.1, minutes=90),
            Change("filestore GET /instances", added=60, status=429, slower=0.1, minutes=90),
        ),
        deadline=15,
        weekday=TUESDAY,
        hour=10.2,
        zone=-7,
    ),
    # Some requests of all routes wait up to 20 seconds for a connection, on and off (incident.io, database
    # performance).
    Case(
        "requests-wait-for-the-pool",
        _forge(1.2),
        (Change("web", share=0.3, added_ms=14000, pulse=(4, 12), minutes=3 * HOUR),),
        deadline=20,
        hour=14.6,
        zone=1,
    ),
    # A bad deployment of DNS settings makes every service of a cluster fall silent behind its edge (PagerDuty,
    # vbp7ht2647l8).
    Case(
        "cluster-cannot-resolve-names",
        (
            Operation("edge", "POST /events", 60, ms=4, errors=0.0003, calls=(Call("events"),)),
            Operation("events", "POST /events", ms=25, calls=(Call("db"),)),
            _db(),
        ),
        (Change("events", is_down=True, minutes=40),),
        deadline=5,
        weekday=WEDNESDAY,
        hour=0.3,
        sampling=5,
    ),
    # A routing rule crashes all edge routers, and no request arrives at all (Cloudflare, 2013).
    Case(
        "edge-routers-crash",
        _site(30),
        (Change("site", traffic=0, minutes=62),),
        deadline=10,
        weekday=SUNDAY,
        hour=9.8,
    ),
    # A load balancer's bad configuration is in place when an office opens, so nobody arrives (Google,
    # 6PM5mNd43NbMqjCZ5REh).
    Case(
        "nobody-arrives-in-the-morning",
        _office(8, 0.01),
        (Change("forms", traffic=0, minutes=3 * HOUR),),
        deadline=45,
        history=2 * WEEK + DAY,
        weekday=TUESDAY,
        hour=7.5,
        zone=1,
    ),
    # A daily job silently loses its slot on two days in a row (greeves89/AI-Employee#769).
    Case(
        "daily-job-loses-its-slot",
        (*_site(3), _job("send summary", DAY, 50_000, at=21 * HOUR), _job("poll inbox", 15, 2000)),
        (Change("cron send summary", start=-1, traffic=0, minutes=2 * DAY),),
        deadline=2 * HOUR,
        history=10 * DAY,
        weekday=TUESDAY,
        hour=21,
        zone=2,
    ),
    # A network problem slows the fetching of mail from seconds to minutes, and users notice first (jstanden/cerb#509).
    Case(
        "mail-fetching-takes-minutes",
        (*_site(8), _job("fetch mail", 5, 4000)),
        (Change("cron", start=-1, slower=65, minutes=4 * HOUR),),
        deadline=45,
        hour=10,
        zone=1,
    ),
    # A foreign key overflows, so no authorization can be created, while existing ones work (Heroku, 2558).
    Case(
        "rare-authorizations-all-fail",
        (
            Operation("api", "GET /apps", 28, ms=60, bursts=2, errors=0.003, calls=(Call("db"),)),
            Operation("api", "POST /authorizations", 0.5, ms=90, calls=(Call("db INSERT"),)),
            _db(),
            _db("INSERT", 12),
        ),
        (Change("db INSERT", errors=1, exception="IntegerOutOfRange", minutes=2 * HOUR),),
        deadline=25,
        hour=15.1,
    ),
)

HARMLESS = (
    # A very fast migration waits behind a long read, and blocks a table for 15 seconds (GoCardless, migrations).
    Case(
        "table-locked-for-15-seconds",
        _forge(1.5),
        (Change("db", added_ms=7000, errors=0.3, exception="LockTimeout", minutes=0.25),),
        weekday=TUESDAY,
        hour=11.2,
    ),
    # Most requests of a rarely used chain are client errors, so single failures are a large share
    # (Uniswap/routing-api#891).
    Case(
        "few-real-requests-among-4xx",
        (
            Operation("routing", "GET /quote/main", 20, ms=350, not_found=0.05),
            Operation("routing", "GET /quote/minor", 1.5, ms=400, errors=0.04, not_found=0.8, exception="RpcError"),
        ),
        hour=1.5,
        cycle=0.5,
    ),
    # An almost idle service is swapped out, and its first request after a pause is slow (python-discord/kubernetes#75).
    Case(
        "idle-service-is-swapped-out",
        (*_site(12), Operation("paste", "GET /paste", 0.6, ms=25, idle=0.5, cold_start_ms=4500)),
        history=2 * DAY,
        weekday=SUNDAY,
        hour=6,
    ),
    # A route that has always been slow gets more use than usual (department-of-veterans-affairs/va.gov-team#27776).
    Case(
        "slow-route-gets-more-use",
        (
            Operation("mobile", "GET /user", 18, ms=70),
            Operation("mobile", "GET /claims", 1.2, ms=60, calls=(Call("benefits"),)),
            Operation("benefits", "GET", ms=2800, spread=0.7, errors=0.005, kind="external"),
        ),
        (Change("mobile GET /claims", traffic=10, ramp=10, minutes=2 * HOUR),),
        hour=17,
        zone=-4,
    ),
    # A service has little traffic on each weekend (department-of-veterans-affairs/va.gov-cms#20156).
    Case(
        "saturday-morning-is-quiet",
        _office(9, 0.06),
        history=9 * DAY,
        weekday=SATURDAY,
        hour=7.5,
        zone=-5,
    ),
    # A job is scheduled on weekdays only, and does not run on Saturday (sonichi/sutando#3779, by analogy).
    Case(
        "weekday-job-rests-on-saturday",
        (*_site(3), _job("send digest", DAY, 30_000, at=7 * HOUR + 30, days=WORKING_DAYS)),
        history=12 * DAY,
        weekday=SATURDAY,
        hour=7.4,
        zone=-7,
    ),
    # A billing run meets cards that are declined with 402, which others deal with
    # (guardian/support-service-lambdas#245).
    Case(
        "billing-run-meets-declined-cards",
        (Operation("billing", "GET /account", 10, ms=80), Operation("billing", "POST /payments", 2, ms=700)),
        (
            Change("billing POST /payments", added=15, minutes=30),
            Change("billing POST /payments", added=6, status=402, minutes=30),
        ),
        hour=6,
    ),
    # Expired tokens get 401 all day, and more when a newsletter brings old readers back
    # (guardian/support-service-lambdas#2750).
    Case(
        "returning-readers-have-expired-tokens",
        (Operation("benefits", "GET /benefits", 30, ms=45),),
        (
            Change("benefits", start=-2 * DAY, added=2, status=401, minutes=FOREVER),
            Change("benefits", added=12, status=401, ramp=4, minutes=50),
            Change("benefits", traffic=1.5, ramp=4, minutes=50),
        ),
        weekday=WEDNESDAY,
        hour=7,
    ),
    # Bots are blocked at the login, while users succeed (govuk-one-login/authentication-api#1388).
    Case(
        "bots-are-blocked-at-login",
        (Operation("auth", "POST /login", 6, ms=220), Operation("auth", "GET /authorize", 12, ms=40)),
        (Change("auth POST /login", added=70, status=403, slower=0.05, minutes=35),),
        weekday=TUESDAY,
        hour=2.7,
    ),
    # The backlog of exports grows for ten minutes, and soon drains (PostHog/charts-clickhouse#651 and #652).
    Case(
        "export-backlog-grows-a-little",
        _builds(15, 30),
        (Change("api POST /hooks", added=16, minutes=11),),
        weekday=WEDNESDAY,
        hour=20,
    ),
    # A topic gets no messages for a while, and its consumer looks stopped (linkedin/Burrow#303).
    Case(
        "topic-is-idle-at-times",
        (
            *_site(10),
            Operation("importer", "POST /files", 5, ms=60, idle=0.4, calls=(Call("indexer"),)),
            Operation("indexer", "process files", ms=400, kind="consumer", capacity=60),
        ),
        history=3 * DAY,
        hour=12,
    ),
    # Starting pods answer their readiness probe with 5xx during a rollout (grafana-cold-storage/cortex-jsonnet#231).
    Case(
        "readiness-fails-during-rollout",
        (
            Operation("ingester", "POST /push", 35, ms=18, errors=0.0005),
            Operation("ingester", "GET /ready", 12, ms=1, errors=0),
        ),
        (Change("ingester GET /ready", added=6, errors=1, minutes=12), Change("ingester", is_release=True)),
        weekday=MONDAY,
        hour=10.4,
    ),
    # A background service without rolling deployments restarts, as expected
    # (sourcegraph/sourcegraph-public-snapshot#17299).
    Case(
        "single-worker-restarts-on-deploy",
        _builds(10, 60),
        (Change("runner", capacity=0, minutes=2), Change("runner", start=2, is_release=True)),
        weekday=FRIDAY,
        hour=15.5,
    ),
    # A planned load test ends, and traffic returns to its usual level (getsentry/sentry#113980).
    Case(
        "load-test-ends",
        _site(12),
        (Change("site", start=-3 * HOUR, traffic=8, ramp=10, minutes=3 * HOUR),),
        hour=16,
    ),
    # The share of failures passes 5% four times in a day, and recovers at once
    # (MozillaFoundation/foundation.mozilla.org#12805).
    Case(
        "four-short-blips",
        _site(40),
        (Change("site", errors=0.08, pulse=(1, 70), minutes=4 * HOUR),),
        weekday=MONDAY,
        hour=9,
    ),
    # A scraper gives up on its own requests each afternoon, which count as 500 (modelcontextprotocol/registry#1255).
    Case(
        "scraper-cancels-each-afternoon",
        (
            Operation("registry", "GET /servers", 16, ms=90, spread=0.6),
            Operation("registry", "GET /versions", 6, ms=40),
        ),
        (
            Change(
                "registry GET /servers",
                start=-3 * DAY,
                added=4,
                errors=1,
                exception="context.Canceled",
                pulse=(10, DAY),
                minutes=FOREVER,
            ),
        ),
        history=3 * DAY + 2 * HOUR,
        weekday=TUESDAY,
        hour=17,
    ),
    # Health checks, most of the spans, are no longer traced (GoogleCloudPlatform/terraform-dynamic-python-webapp#91).
    Case(
        "health-checks-no-longer-traced",
        (*_site(6), Operation("site", "GET /healthy", 30, ms=2, errors=0)),
        (Change("site GET /healthy", is_lost=True, minutes=FOREVER), Change("site", is_release=True)),
        weekday=WEDNESDAY,
        hour=13.5,
        cycle=0.15,
    ),
    # A release names operations by their controller instead of their address (newrelic/docs-website#8701).
    Case(
        "release-renames-operations",
        (
            Operation("shop", "GET /orders", 18, ms=60, lifetime=(-FOREVER, 0), calls=(Call("db"),)),
            Operation("shop", "POST /orders", 4, ms=350, lifetime=(-FOREVER, 0), calls=(Call("db"),)),
            Operation("shop", "OrderController.list", 18, ms=60, lifetime=(0, FOREVER), calls=(Call("db"),)),
            Operation("shop", "OrderController.create", 4, ms=350, lifetime=(0, FOREVER), calls=(Call("db"),)),
            _db(),
        ),
        (Change("shop", is_release=True),),
        weekday=MONDAY,
        hour=14.5,
        zone=8,
    ),
    # One oversized prompt times out with all its retries, and the provider is healthy (netclaw-dev/netclaw#439).
    Case(
        "one-prompt-times-out",
        (
            Operation("agent", "POST /turn", 1.5, ms=80, calls=(Call("model"),)),
            Operation(
                "model", "POST", ms=9000, spread=0.8, errors=0.004, kind="external", exception="TimeoutException"
            ),
        ),
        (
            Change(
                "model", added=0.35, via="agent", errors=1, added_ms=170_000, exception="TimeoutException", minutes=10
            ),
        ),
        history=2 * DAY,
        hour=19.5,
    ),
    # Spikes of traffic slow staging, and production is untouched (CDLUC3/ezid#837).
    Case(
        "spikes-slow-staging",
        (*_site(20), *(replace(item, environment="staging") for item in _site(2))),
        (
            Change("site", added=50, pulse=(8, 40), minutes=50, environment="staging"),
            Change(ALL, start=40, slower=8, minutes=20, environment="staging"),
        ),
        weekday=TUESDAY,
        hour=7.4,
        zone=-8,
    ),
)

FIRST_TRY = (*OUTAGES, *HARMLESS)
