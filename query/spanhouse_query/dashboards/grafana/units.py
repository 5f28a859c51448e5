"""Grafana's identifiers of units."""

_IDENTIFIERS = {
    "": "none short sishort locale sci string",
    "%": "percent humidity",
    "ratio": "percentunit",
    "ns": "ns",
    "us": "µs μs us",
    "ms": "ms dtdurationms clockms",
    "s": "s dtdurations dthms dtdhms clocks",
    "min": "m",
    "h": "h",
    "days": "d",
    "By": "bytes decbytes",
    "KiB": "kbytes",
    "MiB": "mbytes",
    "GiB": "gbytes",
    "TiB": "tbytes",
    "kB": "deckbytes",
    "MB": "decmbytes",
    "GB": "decgbytes",
    "TB": "dectbytes",
    "bit": "bits decbits",
    "By/s": "Bps binBps",
    "KiB/s": "KiBs",
    "MiB/s": "MiBs",
    "GiB/s": "GiBs",
    "kB/s": "KBs",
    "MB/s": "MBs",
    "GB/s": "GBs",
    "bit/s": "bps binbps",
    "kbit/s": "Kbits",
    "Mbit/s": "Mbits",
    "Gbit/s": "Gbits",
    "/s": "cps",
    "ops/s": "ops iops",
    "req/s": "reqps",
    "packets/s": "pps",
    "events/s": "eps",
    "messages/s": "mps",
    "records/s": "recps",
    "rows/s": "rowsps",
    "reads/s": "rps",
    "writes/s": "wps",
    "/min": "cpm",
    "ops/min": "opm",
    "req/min": "reqpm",
    "reads/min": "rpm",
    "writes/min": "wpm",
    "°C": "celsius",
    "°F": "fahrenheit",
    "K": "kelvin",
    "Hz": "hertz rothz",
    "rpm": "rotrpm",
    "W": "watt",
    "kW": "kwatt",
    "Wh": "watth",
    "kWh": "kwatth",
    "J": "joule",
    "V": "volt",
    "A": "amp",
}
_UNITS = {identifier: unit for unit, identifiers in _IDENTIFIERS.items() for identifier in identifiers.split()}
_CUSTOM_PREFIXES = ("suffix", "prefix", "count", "currency")
# These show a number as a date or a word.
_FORMATS = ("dateTime", "time:", "bool", "hex", "timeticks")


def convert_unit(identifier: str) -> str | None:
    """Return the unit of a panel, or None if there is none like it. As in Grafana, unknown units are plain text."""
    if identifier.startswith(_FORMATS):
        return None
    prefix, _, text = identifier.partition(":")
    if prefix == "si":
        return text
    return _UNITS.get(identifier, text.strip() if prefix in _CUSTOM_PREFIXES else identifier.removeprefix("currency"))
