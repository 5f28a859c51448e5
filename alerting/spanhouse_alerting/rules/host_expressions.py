"""The PromQL and the templates for the placeholders of `hosts.yaml`, such as `${cpu_busy}`."""

import re

from spanhouse_query.interface.metric_sources import AGENT_JOB

from spanhouse_alerting.host_metrics import HOST_METRICS, ID_PATTERN, NODE_NAME_METRIC, Meaning, memory_in

_OPENTELEMETRY, _PROMETHEUS = HOST_METRICS["opentelemetry"], HOST_METRICS["prometheus"]
_HOST = "job, instance, host, host_name, spanhouse_environment"
_FILE_SYSTEM = f"{_HOST}, mountpoint, system_filesystem_mountpoint"
# Targets keep all other labels, because several may have the instance `localhost:9100`.
_NODE_LABELS = "device, device_error, fstype, mountpoint, domainname, machine, nodename, release, sysname, version"


def _unless_agent_reports(meaning: Meaning) -> str:
    """Return the operation that leaves out the node exporters of hosts whose agent sends the same measure."""
    agents = f'group by ({_HOST}) ({_OPENTELEMETRY[meaning].promql_name}{{job="{AGENT_JOB}"}})'
    names = f'label_replace({agents}, "nodename", "$1", "host", "(.+)")'
    # The rates of an exporter that has stopped outlast the series with its name.
    return f"unless ignoring ({_NODE_LABELS}) (last_over_time({NODE_NAME_METRIC}[5m]) and on (nodename) {names})"


def _share(part: Meaning, total: Meaning, *, by: str, value: str = "{}", node_exception: str = "") -> str:
    """Return the ratio of two meanings for all senders. value: a format for what to compute of each series."""
    sums = [f"sum by ({by}) ({value.format(_OPENTELEMETRY[meaning].promql)})" for meaning in (part, total)]
    node_sums = [f"sum without (cpu, mode) ({value.format(_PROMETHEUS[meaning].promql)})" for meaning in (part, total)]
    return f"({' / '.join(sums)} or {' / '.join(node_sums)} {node_exception} {_unless_agent_reports(total)})"


def _memory_used() -> str:
    """Return the used share of the memory, from the most exact metrics that each host sends."""
    used, limit, available, total = (
        f"sum by ({_HOST}) ({_OPENTELEMETRY[meaning].promql})"
        for meaning in ("memory_used", "memory_limit", "memory_available", "memory_total")
    )
    shares = (
        f"max by ({_HOST}) ({_OPENTELEMETRY['memory_share'].promql})",
        f"{used} / ({limit} > 0)",
        f"{used} / ({used} + {available})",
        f"{used} / {_guess_memory_size(total)}",
        f"1 - {_share('memory_free', 'memory_total', by=_HOST)}",
    )
    return f"({' or '.join(shares)})"


def _guess_memory_size(total: str) -> str:
    """Return the size of a Linux host whose states count shared memory twice, and nothing for other hosts.

    Memory comes in sizes of 32, 48, 64 or 96 GiB, of which the kernel keeps up to 15 %. States that add up to 80 GiB
    are too few for 96, so the host has 64, provided that its used and free memory fit into that.
    """
    installed = f"{total} / 0.85"
    step = f"2 ^ (floor(log2({installed})) - 1)"
    certain = f"sum by ({_HOST}) ({memory_in('used|free').promql})"
    is_linux = f"group by ({_HOST}) ({memory_in('buffered').promql})"
    return f"((floor({installed} / {step}) * {step} < {total}) >= {certain} and {is_linux})"


def _name_host(named: str, unnamed: str) -> str:
    """Return a template for a host. One that has only an id is named after the service that sends its metrics."""
    name = "(or $labels.host $labels.host_name $labels.instance)"
    is_unnamed = f'and $labels.job (ne $labels.job "{AGENT_JOB}") (match "{ID_PATTERN}" {name})'
    return (
        f"{{{{ if {is_unnamed} }}}}{unnamed} {{{{ $labels.job }}}}{{{{ else }}}}{named} {{{{ {name} }}}}{{{{ end }}}}"
    )


_READ_ONLY = _PROMETHEUS["disk_read_only"].promql
_UNLESS_READ_ONLY = f"unless ignoring (cpu, mode) {_READ_ONLY} == 1"
_EXPRESSIONS = {
    # The window has two points even if they are sent once a minute.
    "cpu_busy": _share("cpu_busy", "cpu_total", by=_HOST, value="rate({}[3m])"),
    "memory_used": _memory_used(),
    "disk_free": _share("disk_free", "disk_total", by=_FILE_SYSTEM, node_exception=_UNLESS_READ_ONLY),
    "inodes_free": _share("inodes_free", "inodes_total", by=_FILE_SYSTEM, node_exception=_UNLESS_READ_ONLY),
    "Host": _name_host("Host", "The host of"),
    "host": _name_host("host", "the host of"),
    "node_read_only": _READ_ONLY,
    "unless_agent_reports_disks": _unless_agent_reports("disk_total"),
}


def expand_placeholders(text: str) -> str:
    return re.sub(r"\$\{([A-Za-z_]+)\}", lambda match: _EXPRESSIONS[match[1]], text)
