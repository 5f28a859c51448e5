"""The command `spanhouse demo`, which runs an example shop that sends traces, logs and metrics."""

import contextlib
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

import click
from spanhouse_server import runtime_file
from spanhouse_server.configuration.address import Address, Addresses
from spanhouse_server.configuration.loading import Configuration
from spanhouse_server.configuration.settings import OPTIONS

from spanhouse_cli.errors import CommandError, InvalidConfiguration, not_running
from spanhouse_cli.flags import GroupedCommand, with_configuration

STALLED_SECONDS = 60.0
_REPORT_SECONDS = 10.0
_ADDRESSES = ("otlp_grpc", "otlp_http", "http")
EXAMPLES = """
spanhouse demo --up                          everything, with data in a temporary directory
spanhouse demo --up --data-dir ./traces      the same, with data that is kept
spanhouse demo                               only the shop, for a running Spanhouse
spanhouse demo --journeys 200 --rate 20
spanhouse demo --up --fault payment          shows an incident with its cause
spanhouse demo --up --fault network-delay --fault-after 60 --fault-for 120
"""


@click.command(cls=GroupedCommand, epilog=EXAMPLES)
@with_configuration(only=("data_dir", *_ADDRESSES, "log_level"))
@click.option("--up", is_flag=True, help="Also start Spanhouse, and stop it together with the shop.")
@click.option("--rate", type=float, default=5.0, show_default=True, metavar="NUMBER", help="Journeys per second.")
@click.option("--journeys", type=int, metavar="NUMBER", help="Number of journeys.  [default: run until Ctrl-C]")
@click.option("--seed", type=int, default=1, show_default=True, metavar="NUMBER", help="Seed of the random journeys.")
@click.option("--fault", metavar="NAME", help="Inject this fault, or several separated by commas.")
@click.option("--fault-after", default=0.0, metavar="SECONDS", help="Begin the fault this late.  [default: at once]")
@click.option("--fault-for", type=float, metavar="SECONDS", help="End the fault after this time.  [default: never]")
def demo(configuration: Configuration, up: bool, **options: Any) -> None:
    """Run an example shop that sends traces, logs and metrics.

    Starts seven services, instrumented without code changes, and customers that use them. Finds Spanhouse in the same
    way as `spanhouse status`, unless its addresses are set. With --up, reads the other options of `spanhouse up` from
    the configuration file and the environment.

    With --fault-after, the time before the fault is a baseline, and the shop prints a link to what changed. Faults:

    \b
      network-delay   requests to cart arrive 200 ms late
      slow-instance   one of two instances of catalog takes 200 ms longer
      bad-release     a new version of checkout gets half of the orders, and fails
      slow-code       one function of checkout takes 600 ms longer
      slow-statement  one SQL statement of catalog takes 200 ms longer
      lagging-queue   shipping receives its messages 2 s late
      storefront, catalog, cart, checkout, payment, shipping
                      this service fails all its requests
    """
    if configuration.settings.tls_cert is not None:
        raise InvalidConfiguration("the shop does not support TLS, but tls_cert is set")
    if configuration.settings.keys_file is not None:
        raise InvalidConfiguration("the shop has no API key, but keys_file is set")
    if configuration.settings.sender_access == "required":
        raise InvalidConfiguration("the shop has no API token, but sender_access is required")
    with _started_server(configuration) if up else _running_server(configuration) as addresses:
        exit_code = _run_shop(addresses, **options)
    sys.exit(exit_code)


def _run_shop(addresses: Mapping[str, str], **options: Any) -> int:
    from spanhouse_demo import DemoOptions, run

    otlp_grpc, otlp_http, ui = (_format_url(name, addresses[name]) for name in _ADDRESSES)
    ui += urlsplit(addresses.get("public_url", "")).path.rstrip("/")
    options["tenant_attribute"] = addresses.get("tenant_attribute")
    try:
        demo_options = DemoOptions(otlp_grpc_url=otlp_grpc, otlp_http_url=otlp_http, ui_url=ui, **options)
    except ValueError as error:
        raise InvalidConfiguration(str(error)) from error
    return run(demo_options)


def _format_url(option: str, text: str) -> str:
    address = Addresses.parse(text).main
    if not isinstance(address, Address):
        raise InvalidConfiguration(f"the shop does not support Unix sockets, but {option} is {address}")
    return f"http://{address.reachable}"


@contextlib.contextmanager
def _running_server(configuration: Configuration) -> Iterator[dict[str, str]]:
    """Yield the addresses of a running server, read from its data directory unless the user has set them."""
    settings = configuration.settings
    content = runtime_file.read(settings.data_dir / "spanhouse.json") or {}
    address_flags = [name for name in _ADDRESSES if configuration.overrides(name, "data_dir")]
    if "tls_cert" in content and len(address_flags) < len(_ADDRESSES):
        raise InvalidConfiguration(
            f"the shop does not support TLS, but the Spanhouse on {settings.data_dir} requires it"
        )
    if not content and not address_flags and configuration.origins["data_dir"].source == "flag":
        raise not_running(settings.data_dir, "--otlp-grpc")
    addresses = {name: str(getattr(settings, name)) for name in _ADDRESSES}
    addresses["public_url"] = ("http" not in address_flags and content.get("public_url")) or settings.public_url or ""
    addresses["tenant_attribute"] = content.get("tenant_attribute") or settings.tenant_attribute or ""
    yield addresses | {name: content[name] for name in _ADDRESSES if name in content and name not in address_flags}


@contextlib.contextmanager
def _started_server(configuration: Configuration) -> Iterator[dict[str, str]]:
    """Run `spanhouse up` in a child process during this context, and yield its addresses."""
    with contextlib.ExitStack() as stack:
        stack.enter_context(_exit_on_signals())
        data_dir, temporary_dir = configuration.settings.data_dir, ""
        if configuration.origins["data_dir"].source == "default":
            temporary_dir = stack.enter_context(tempfile.TemporaryDirectory(prefix="spanhouse-data-"))
            data_dir = Path(temporary_dir)
        click.echo(f"Starting Spanhouse on {data_dir}")
        process = subprocess.Popen(  # noqa: S603 - runs this program
            [sys.executable, "-m", "spanhouse_cli.lifeline", temporary_dir, *_up_command(configuration, data_dir)],
            stdin=subprocess.PIPE,  # the lifeline, never written to
            start_new_session=True,  # Ctrl-C stops the shop first, which then sends its last spans
        )
        stack.callback(_stop, process, configuration.settings.shutdown_timeout)
        yield _wait_for_addresses(process, data_dir)
        if process.poll() is not None:
            raise CommandError(f"Spanhouse ended with exit code {process.returncode} while the shop was running")


def _up_command(configuration: Configuration, data_dir: Path) -> list[str]:
    arguments = ["up", f"--data-dir={data_dir}"]
    if configuration.file is not None:
        arguments.append(f"--config={configuration.file}")
    if configuration.origins["log_level"].source == "default":
        arguments.append("--log-level=warning")
    flags = [name for name, origin in configuration.origins.items() if origin.source == "flag" and name != "data_dir"]
    return [*arguments, *(f"{OPTIONS[name].flag}={configuration.format(name)}" for name in flags)]


def _wait_for_addresses(process: subprocess.Popen[bytes], data_dir: Path) -> dict[str, str]:
    """Wait until the server is ready, for as long as it uses CPU time."""
    start = last_progress = last_report = time.monotonic()
    last_ticks = None
    while process.poll() is None:
        content = runtime_file.read(data_dir / "spanhouse.json") or {}
        if content.get("pid") == process.pid:
            return {name: content.get(name, "") for name in (*_ADDRESSES, "public_url", "tenant_attribute")}
        now, ticks = time.monotonic(), _cpu_ticks(process.pid)
        if ticks is None or ticks != last_ticks:
            last_progress, last_ticks = now, ticks
        if now - last_progress >= STALLED_SECONDS:
            step = _current_step(process, data_dir)
            raise CommandError(f"Spanhouse made no progress for {STALLED_SECONDS:g} s while it tried to {step}")
        if now - last_report >= _REPORT_SECONDS:
            click.echo(f"Waiting for Spanhouse to {_current_step(process, data_dir)} ({now - start:.0f} s)")
            last_report = now
        time.sleep(0.05)
    raise CommandError("Spanhouse could not start; see the message above")


def _cpu_ticks(pid: int) -> list[bytes] | None:
    """Return the user and system time of a process, or None on a system without /proc."""
    try:
        return Path(f"/proc/{pid}/stat").read_bytes().rpartition(b")")[2].split()[11:13]
    except OSError:
        return None


def _current_step(process: subprocess.Popen[bytes], data_dir: Path) -> str:
    with contextlib.suppress(OSError):
        if (data_dir / "lock").read_text().strip() == str(process.pid):
            return "start its services" if (data_dir / "owner.token").exists() else "open and prepare its database"
    return "load its code"


def _stop(process: subprocess.Popen[bytes], timeout: float) -> None:
    process.terminate()
    try:
        process.wait(timeout + 1.0)
    except subprocess.TimeoutExpired:
        process.kill()
        process.wait()
    assert process.stdin is not None  # noqa: S101 - started with a pipe
    process.stdin.close()


@contextlib.contextmanager
def _exit_on_signals() -> Iterator[None]:
    """Let signals end the process so that cleanup code runs. The shop installs its own handlers while it runs."""
    signals = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)
    previous = {number: signal.signal(number, lambda *_: sys.exit(0)) for number in signals}
    try:
        yield
    finally:
        for number, handler in previous.items():
            signal.signal(number, handler)
