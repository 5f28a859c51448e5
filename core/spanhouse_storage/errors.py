"""Exceptions for database errors, and their mapping from ClickHouse error codes.

The codes are listed at https://github.com/ClickHouse/ClickHouse/blob/master/src/Common/ErrorCodes.cpp.
"""

import re

from clickhouse_connect.driver.exceptions import ClickHouseError
from spanhouse_runtime.periodic import OperationalError

from spanhouse_storage import part_names


class StoreError(OperationalError):
    """Base class of all database errors. Their messages are written for operators."""


class StoreUnavailable(StoreError):
    """The database is down, overloaded, or out of memory or disk space. A retry may succeed."""


class ShardUnavailable(StoreUnavailable):
    """No replica of a shard responds."""


class DiskFull(StoreUnavailable):
    """The disk of the database has no space for a write."""

    def __init__(self, message: str = "the disk of the store is full; free some space, or make it larger") -> None:
        super().__init__(message)


class DataRefused(StoreError):
    """The database rejected invalid data. A retry cannot succeed."""


class RequestTooLarge(DataRefused):
    """A proxy in front of the ClickHouse server rejects requests of this size. Smaller requests may succeed."""


class QueryTimeout(StoreError):
    """A database query exceeded its time limit."""


class ColdQueryTimeout(QueryTimeout):
    """The server did not stop a query at its time limit, which happens while it waits for cold storage."""


class QueryTooLarge(StoreError):
    """A database query exceeded its limit of memory or rows."""


class ParametersTooLarge(QueryTooLarge):
    """The text or the bound values of a query exceed what ClickHouse accepts in one request."""


class QueryCancelled(StoreError):
    """A database query was cancelled, because its client disconnected."""


class PartUnreadable(StoreError):
    """A statement has met a damaged file. parts: the names that ClickHouse has mentioned."""

    def __init__(self, parts: list[str], table: str) -> None:
        owner = f"the table {table}" if table else "the store"
        super().__init__(f"the part {parts[0]} of {owner} is damaged; run `spanhouse verify --repair`")
        self.parts = parts


class AccessDamaged(StoreError):
    """The tables of users or tokens have lost rows, so they cannot tell which credentials are revoked."""


class SchemaError(StoreError):
    """The database schema is missing, or incompatible with this version of Spanhouse."""


class DataDirectoryBusy(StoreError):
    """Another process uses the data directory."""


_TIMEOUT = {159, 160}
_TOO_LARGE = {158, 241, 307, 396}
_TOO_COMPLEX = {167, 168}
_RESULT_TOO_LARGE = 396
_FORM_TOO_LARGE = re.compile("HTML Form Exception: (Too many form fields|Field value too long)")
_CANCELLED = {394}
_DENIED = {164, 497}  # read-only user, missing grant
_FEATURE_TIER = "allow_feature_tier"  # the server forbids a preview feature, which no grant changes
# Errors of load, network, disk and cluster, such as too many queries or too many parts.
_UNAVAILABLE = {202, 203, 209, 210, 216, 225, 236, 242, 252, 279, 285, 319, 364, 369, 425, 439, 473, 517, 519}
_UNAVAILABLE |= {701, 999}  # without Keeper
_NO_REPLICA = {279, 519}
# If another server of a cluster dies during a statement, the code is that of incomplete data.
_INCOMPLETE_DATA, _LOST_SERVER = {32, 33}, "while receiving packet from"
_MEMORY = 241
_NOT_ENOUGH_SPACE = 243
# Errors of writing, opening and syncing files, and of C++ libraries. Their message is that of the operating system.
_FILE_ERRORS, _NO_SPACE = {75, 76, 94, 1000, 1001}, ("No space left on device", "quota exceeded")
_UNKNOWN_DATABASE = 81
# Unknown or disabled function, wrong arguments for it, and a setting that is unknown or may not be changed.
_UNSUPPORTED = {36, 42, 43, 46, 48, 63, 115, 164, 344, 452, 472}
# Errors while parsing protobuf and text. Codes that a wrong schema or server version can also cause (53, 70, 117, 349,
# 434, 435, 437) are missing, because they would make every request fail permanently.
_INVALID_DATA = {6, 26, 27, 32, 33, 38, 69, 72, 128, 131, 407, 436, 444}
_BAD_ARGUMENTS, _BAD_PROTOBUF = 36, "Invalid protobuf data"
# The driver's message for a response without a ClickHouse error, which comes from a proxy. Proxies reject large bodies
# with 413, and long URLs and headers with 414 and 431.
_PROXY_STATUS = re.compile(r"^HTTP driver received HTTP status (\d{3})\b")
_BODY_TOO_LARGE = 413
_HEAD_TOO_LARGE = {414, 431}
# Part of the message if the memory limit of the server is reached, not that of the query or user.
_SERVER_MEMORY = "(total)"
# Errors of reading, decompressing and checking files. That of a mutation quotes the code of its cause.
DAMAGE_CODES = frozenset({32, 33, 39, 40, 74, 107, 117, 226, 228, 246, 271, 287, 432})
_QUOTED_CODE = re.compile(r"\bCode: (\d+)")
_MENTIONED_PART = re.compile(rf"(?:\bpart '?|/)({part_names.PATTERN})\b")
_MENTIONED_TABLE = re.compile(r" in table \w+\.(\w+)")
_MUTATION_FAILED = 341
_UNKNOWN_PART = 232
_NOTHING_TO_KILL = 785
_S3_ERROR = 499
_FAULT = re.compile(r"DB::Exception: (?:Received from \S+ DB::Exception: )?(?P<text>.*) \([A-Z_0-9]+\)", re.DOTALL)
# What follows quotes the whole statement, the plan or all keywords of the grammar.
_CONTEXT = re.compile(r"\b[Ii]n (?:scope|query) (?=SELECT|WITH)|: [Ww]hile executing|Expected one of|\. Stack trace")
_HINT = re.compile(r"Maybe you meant: \[.*?\]")
_UNTRUSTED_CERTIFICATE = "CERTIFICATE_VERIFY_FAILED"  # from OpenSSL


def code_of(error: BaseException) -> int | None:
    """Return the ClickHouse error code of a driver error, or None if the error is not from ClickHouse."""
    code = getattr(error, "code", None)
    return code if isinstance(code, int) else None


def mentioned_parts(message: str) -> list[str]:
    return list(dict.fromkeys(match[1] for match in _MENTIONED_PART.finditer(message)))


def _damage_error(error: ClickHouseError) -> PartUnreadable | None:
    # Other messages can quote the text of users.
    codes = map(int, _QUOTED_CODE.findall(str(error))) if code_of(error) == _MUTATION_FAILED else [code_of(error)]
    if DAMAGE_CODES.isdisjoint(codes) or not (parts := mentioned_parts(str(error))):
        return None
    return PartUnreadable(parts, table[1] if (table := _MENTIONED_TABLE.search(str(error))) else "")


def query_error(error: ClickHouseError) -> StoreError:
    code = code_of(error)
    message = str(error)
    if code == _S3_ERROR:  # its message has the address of the bucket
        return StoreUnavailable("ClickHouse cannot reach the cold storage, which has the older data; see its log")
    if damage := _damage_error(error):
        return damage
    if _is_unavailable(error):
        return _unavailable(error)
    if code in _TIMEOUT:
        return QueryTimeout(message)
    if code in _TOO_LARGE:
        return QueryTooLarge(message)
    if code in _TOO_COMPLEX:
        return ParametersTooLarge(
            "the SQL of the query exceeds a limit of ClickHouse (max_ast_elements or max_ast_depth)"
        )
    if _FORM_TOO_LARGE.search(message):
        return ParametersTooLarge(
            "the values of the query exceed a limit of ClickHouse (http_max_fields or http_max_field_value_size)"
        )
    if code in _DENIED and _FEATURE_TIER not in message:
        return StoreError(f"the ClickHouse user (`store_user`) lacks a privilege that Spanhouse needs: {message}")
    return QueryCancelled(message) if code in _CANCELLED else StoreError(message)


def insert_error(error: ClickHouseError) -> StoreError:
    code = code_of(error)
    status = _proxy_status(error)
    if damage := _damage_error(error):  # of a table that the insert reads
        return StoreUnavailable(str(damage))
    if status == _BODY_TOO_LARGE:
        return RequestTooLarge(
            "a proxy in front of the ClickHouse server rejects requests of this size (HTTP status 413); allow 64 MiB, "
            "in nginx with `client_max_body_size 64m`"
        )
    if status in _HEAD_TOO_LARGE:
        return DataRefused(
            "a proxy in front of the ClickHouse server rejects the URL or the headers of inserts (HTTP status "
            f"{status}); allow 8 KiB"
        )
    is_invalid = code in _INVALID_DATA or (code == _BAD_ARGUMENTS and _BAD_PROTOBUF in str(error))
    return DataRefused(str(error)) if is_invalid and not _is_unavailable(error) else _unavailable(error)


def _proxy_status(error: ClickHouseError) -> int | None:
    """Return the HTTP status of an error response that came from a proxy instead of ClickHouse, otherwise None."""
    match = _PROXY_STATUS.match(str(error)) if code_of(error) is None else None
    return int(match[1]) if match else None


def open_error(error: ClickHouseError, place: str) -> StoreError:
    """Convert an error of the ClickHouse driver while it connected to a server. place: address for the message."""
    if code_of(error) == _RESULT_TOO_LARGE:
        return StoreError(
            f"cannot open the store at {place}: the profile of the ClickHouse user keeps max_result_rows or "
            f"max_result_bytes too low: {error}"
        )
    is_retryable = _is_unavailable(error) and _UNTRUSTED_CERTIFICATE not in str(error)
    error_type = StoreUnavailable if is_retryable else StoreError
    return error_type(f"cannot open the store at {place}: {_reason(error)}")


def _reason(error: ClickHouseError) -> str:
    """Return the message of the operating system if there is one, because it is clearer than that of the driver."""
    cause: BaseException | None = error
    while cause is not None:
        if isinstance(cause, OSError) and cause.strerror:
            return cause.strerror
        cause = cause.__cause__ or cause.__context__
    return str(error)


def _unavailable(error: ClickHouseError) -> StoreUnavailable:
    if is_disk_full(error):
        return DiskFull()
    reason = _reason(error)
    return StoreUnavailable(reason if reason == str(error) else f"the store cannot be reached: {reason}")


def statement_fault(error: StoreError) -> str:
    """Return what ClickHouse finds wrong with a statement, or an empty text for a failure of the store or a limit."""
    match = _FAULT.search(str(error))
    if not match or type(error) is not StoreError or is_denied(error):
        return ""
    reason = _CONTEXT.split(match["text"], maxsplit=1)[0].rstrip(" .:")
    hint = _HINT.search(match["text"], len(reason))
    return f"{reason}. {hint[0]}" if hint else reason


def is_out_of_memory(error: StoreError) -> bool:
    return code_of(error.__cause__ or error) == _MEMORY


def is_unsupported(error: StoreError | ClickHouseError) -> bool:
    """Return whether a query failed because ClickHouse lacks or forbids one of its functions or settings."""
    return code_of(error.__cause__ or error) in _UNSUPPORTED


def is_denied(error: StoreError) -> bool:
    return code_of(error.__cause__ or error) in _DENIED


def is_unknown_part(error: StoreError) -> bool:
    return code_of(error.__cause__ or error) == _UNKNOWN_PART


def is_incompatible_policy(error: StoreError) -> bool:
    """Return whether a table refused a storage policy that lacks a volume or disk of its current one."""
    return code_of(error.__cause__ or error) == _BAD_ARGUMENTS and "New storage policy" in str(error)


def is_shard_down(error: BaseException) -> bool:
    return code_of(error) in _NO_REPLICA


def is_nothing_to_kill(error: ClickHouseError) -> bool:
    return code_of(error) == _NOTHING_TO_KILL


def is_unknown_database(error: ClickHouseError) -> bool:
    return code_of(error) == _UNKNOWN_DATABASE


def is_disk_full(error: ClickHouseError) -> bool:
    code = code_of(error)
    return code == _NOT_ENOUGH_SPACE or (code in _FILE_ERRORS and any(text in str(error) for text in _NO_SPACE))


def _is_unavailable(error: ClickHouseError) -> bool:
    if is_disk_full(error):
        return True
    code, message = code_of(error), str(error)
    is_server_lost = code in _INCOMPLETE_DATA and _LOST_SERVER in message
    return code is None or code in _UNAVAILABLE or is_server_lost or (code == _MEMORY and _SERVER_MEMORY in message)
