"""Messages of the demo shop on the terminal."""

import sys
from urllib.parse import urlencode

import click

from spanhouse_demo.environment import shop_tenant
from spanhouse_demo.options import DemoOptions
from spanhouse_demo.rundir import Tally
from spanhouse_demo.topology import JOURNEYS, SERVICES, expected_calls


def print_services(options: DemoOptions) -> None:
    """Print the services of the demo shop, and the addresses to which they send telemetry."""
    click.echo(f"Starting the demo shop, {len(SERVICES)} services that send spans by OTLP:\n")
    for service in SERVICES:
        protocol = "gRPC" if service.protocol == "grpc" else "HTTP"
        click.echo(f"  {service.name:<11} {protocol:<5} {service.about}")
    click.echo(f"\n  gRPC goes to {options.otlp_grpc_url}, HTTP to {options.otlp_http_url}\n")


def print_address(options: DemoOptions) -> None:
    """Print that the demo shop is running, and the address of the web UI that shows its traces."""
    limit = f", {options.journeys} in total" if options.journeys else ""
    click.echo(f"The shop is open: {options.rate:g} customer journeys per second{limit}. Ctrl-C stops it.")
    if options.fault_after:
        click.echo(f"The fault begins in {options.fault_after:g} s.")
    tenant = shop_tenant(options)
    url = f"{options.ui_url}/?tenant={tenant}" if tenant else options.ui_url
    click.echo(f"Look at {click.style(url, bold=True)}\n")


def print_fault_start(options: DemoOptions, *, opened: float, began: float) -> None:
    """Print the faults that have begun. The times are Unix seconds."""
    _clear_progress()
    for fault in options.faults:
        click.echo(f"{click.style('Fault:', fg='red')} {fault.about}.")
    if options.fault_after:
        click.echo(f"In half a minute, see what changed at {_explain_url(options, opened, began, 'now')}")
    elif any(fault.name == fault.service for fault in options.faults):
        click.echo("At the default rate, an incident follows within a minute.")


def print_fault_end(options: DemoOptions, *, opened: float, began: float, ended: float) -> None:
    """Print that the faults have ended. The times are Unix seconds."""
    _clear_progress()
    click.echo("The fault has ended.")
    if options.fault_after:
        click.echo(f"See what changed at {_explain_url(options, opened, began, int(ended))}")


def print_progress(tally: Tally) -> None:
    """Update the line that shows how many simulated shop visits are completed, if the output is a terminal."""
    if sys.stdout.isatty():
        click.echo(f"\r  {_describe(tally)}\x1b[K", nl=False)


def print_note(message: str) -> None:
    _clear_progress()
    click.echo(f"{click.style('Note:', fg='yellow')} {message}")


def print_result(tally: Tally, *, has_fault: bool = False) -> None:
    """Print how many simulated shop visits were completed, and how many calls between services they caused."""
    _clear_progress()
    calls = expected_calls(tally.journeys.elements())
    if not calls:
        click.echo("The shop is closed before any journey was made.")
        return
    click.echo(f"The shop is closed after {_describe(tally)}:")
    click.echo("  " + ", ".join(f"{tally.journeys[kind]} {kind}" for kind in JOURNEYS if tally.journeys[kind]))
    if has_fault:
        return  # journeys ended early, so their calls are unknown
    click.echo("The shop made these calls:")
    for edge, count in calls.items():
        click.echo(f"  {edge.client:>10} -> {edge.server:<10} {edge.connection:<9} {count:>7}")


def print_error(message: str) -> None:
    click.echo(f"{click.style('Error:', fg='red')} {message}", err=True)


def _clear_progress() -> None:
    if sys.stdout.isatty():
        click.echo("\r\x1b[K", nl=False)


def _explain_url(options: DemoOptions, opened: float, began: float, to: int | str) -> str:
    ranges = {"from": int(began), "to": to, "baseline_from": int(opened), "baseline_to": int(began)}
    tenant = shop_tenant(options)
    return f"{options.ui_url}/explain?{urlencode(ranges)}" + (f"&tenant={tenant}" if tenant else "")


def _describe(tally: Tally) -> str:
    failures = f", {tally.failures} of them failed, the last one with {tally.last_failure}" if tally.failures else ""
    return f"{tally.journeys.total()} journeys{failures}"
