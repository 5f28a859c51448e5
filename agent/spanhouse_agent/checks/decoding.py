"""Decoding of the body of a response: its compression and its character set.

`webencodings` knows only the character sets of the web, so it would ignore a declaration such as `ibm850` or `cp932`.
It also decodes `gb2312` and `gbk` without the characters that browsers take from GB 18030, such as the euro sign.
"""

from __future__ import annotations

import codecs
import re
import zlib
from contextlib import suppress

from spanhouse_agent.checks.failure import Failure

_GZIP_OR_ZLIB, _RAW_DEFLATE = zlib.MAX_WBITS | 32, -zlib.MAX_WBITS
_GZIP_START = b"\x1f\x8b"
_MAX_ENCODINGS = 5  # as in curl
_MAX_GZIP_MEMBERS = 1000
_CHARSET = re.compile(r"(?:charset|encoding)\s*=[\s\"']*([\w-]{1,40})", re.IGNORECASE | re.ASCII)
_META_CHARSET = re.compile(rf"<meta\s[^<>]*?{_CHARSET.pattern}", _CHARSET.flags)
# Names that browsers know and Python does not.
_ALIASES = {"windows-874": "cp874", "windows-31j": "cp932", "windows-949": "cp949", "iso-8859-8-i": "iso8859-8"}
# Pages name these character sets, but use the larger ones that browsers take them for.
_SUPERSETS = {
    "ascii": "cp1252", "iso8859-1": "cp1252", "iso8859-9": "cp1254", "iso8859-11": "cp874", "tis-620": "cp874",
    "gb2312": "gb18030", "gbk": "gb18030", "big5": "big5hkscs", "shift_jis": "cp932", "euc_kr": "cp949",
}  # fmt: skip
_NOT_CHARSETS = ("punycode", "idna", "unicode-escape", "raw-unicode-escape")


def decompress(body: bytes, encodings: str, max_bytes: int, *, needs_end: bool) -> tuple[bytes, bool]:
    """Undo a list of encodings, and return whether the result is cut. Like browsers, ignore unknown names.

    needs_end: whether compressed data that stops early is an error.
    """
    names, is_cut = [name.strip() for name in encodings.lower().split(",")], False
    if unsupported := {"br", "zstd"}.intersection(names):
        raise Failure("unsupported", f"the agent cannot decompress {min(unsupported)}, only gzip and deflate")
    names = [name for name in names if name in ("gzip", "x-gzip", "deflate")]
    if len(names) > _MAX_ENCODINGS:
        raise Failure("protocol", f"the body is compressed more than {_MAX_ENCODINGS} times")
    for name in reversed(names):
        body = _inflate(body, name, max_bytes, needs_end)
        is_cut |= len(body) == max_bytes
    return body, is_cut


def _inflate(data: bytes, encoding: str, max_bytes: int, needs_end: bool) -> bytes:
    with suppress(zlib.error):
        body, rest = bytearray(), data
        for _ in range(_MAX_GZIP_MEMBERS):
            member = zlib.decompressobj(_GZIP_OR_ZLIB)
            body += member.decompress(rest, max_bytes - len(body))
            if needs_end and not member.eof and len(body) < max_bytes:
                raise Failure("protocol", f"the body is not valid {encoding}: its end is missing")
            if len(body) == max_bytes or not (rest := member.unused_data).startswith(_GZIP_START):
                return bytes(body)
        raise Failure("unsupported", f"the body has more than {_MAX_GZIP_MEMBERS} gzip members")
    if encoding == "deflate":  # Some servers omit the wrapper (RFC 9110, 8.4.1.2).
        with suppress(zlib.error):
            return zlib.decompressobj(_RAW_DEFLATE).decompress(data, max_bytes)
    raise Failure("protocol", f"the body is not valid {encoding}")


def decode(body: bytes, content_type: str) -> list[str]:
    """Return the text that a browser shows, and the text in UTF-8 if it differs, because declarations can be wrong."""
    if body.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        return [body.decode("utf-16", "replace")]
    text = body.decode("utf-8-sig", "replace")
    if body.startswith(codecs.BOM_UTF8):
        return [text]
    for pattern, source in ((_CHARSET, content_type), (_META_CHARSET, text), (_CHARSET, text[:1024])):
        if declaration := pattern.search(source):
            label = declaration[1].lower().removeprefix("x-")
            with suppress(LookupError, ValueError):
                if (name := codecs.lookup(_ALIASES.get(label, label)).name) not in _NOT_CHARSETS:
                    return list(dict.fromkeys([body.decode(_SUPERSETS.get(name, name), "replace"), text]))
    return [body.decode("cp1252", "replace"), text] if "\N{REPLACEMENT CHARACTER}" in text else [text]
