"""The items that follow from the options of this process."""

from urllib.parse import urlsplit

from spanhouse_runtime.loopback import is_loopback
from spanhouse_runtime.units import DAY_S, format_duration_s
from spanhouse_storage.config import Retention
from spanhouse_storage.retention.periods import RESTORED_DATA_STAYS

from spanhouse_server.compliance.models import Result
from spanhouse_server.configuration.settings import Settings

_OTHER_COLLECTORS = "Separate collectors have their own options, which were not examined."


def check_login(settings: Settings, *, collects: bool) -> Result:
    details = () if settings.embedded else (_OTHER_COLLECTORS,)
    if settings.tls_client_ca:
        return Result("passed", "Clients need a certificate.", details)
    if settings.access == "open":
        return Result("failed", "Everybody can read data. Set access to required.", details)
    if settings.senders_need_credentials:
        return Result("passed", "Clients need credentials.", details)
    if collects:
        return Result("failed", "Everybody can send data. Set sender_access to required.", details)
    return Result("unknown", "Set sender_access to required for the collectors, and for this query service.", details)


def check_tls(settings: Settings) -> Result:
    details = () if settings.embedded else (_OTHER_COLLECTORS,)
    urls_by_option = {
        "store": [settings.store],
        "members": [url for _, url in settings.members],
        "upstream": list(settings.upstream),
        "self_tracing_endpoint": [settings.self_tracing_endpoint or ""],
        "self_metrics_endpoint": [settings.self_metrics_endpoint or ""],
    }
    for option, urls in urls_by_option.items():
        if any(_is_remote(url, "http") for url in urls):
            return Result("failed", f"An outgoing connection is not encrypted. Use https in {option}.", details)
    if _is_remote(settings.store, "https") and not settings.store_verify:
        return Result("failed", "The certificate of ClickHouse is not verified. Turn on store_verify.", details)
    if settings.tls_cert:
        return Result("passed", "Connections are encrypted.", details)
    if urlsplit(settings.public_url or "").scheme == "https":
        return Result("unknown", "public_url uses TLS, but Spanhouse cannot see what bypasses its proxy.", details)
    return Result("failed", "Connections are not encrypted. Set tls_cert.", details)


def _is_remote(url: str, scheme: str) -> bool:
    parts = urlsplit(url)
    return parts.scheme == scheme and not is_loopback(parts.hostname or "")


def check_retention(retention: Retention, max_days: int, old_pins: int = 0) -> Result:
    """Judge the periods. old_pins: the pinned traces that are older than the allowed days."""
    periods = {"spans": retention.spans, "logs": retention.logs, "important": retention.important}
    longest = max(periods.values())
    summary = f"Spans and log records stay for up to {format_duration_s(longest)}, and {max_days}d are allowed."
    details = tuple(f"retention_{name}: {format_duration_s(seconds)}" for name, seconds in periods.items())
    if retention.restored:
        return Result("failed", RESTORED_DATA_STAYS, details)
    if retention.keeps_pins and old_pins:
        return Result("failed", f"Pinned traces older than {max_days}d: {old_pins}. Set retention_important.", details)
    return Result("passed" if longest <= max_days * DAY_S else "failed", summary, details)
