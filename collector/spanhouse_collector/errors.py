"""Errors with which the collector refuses a request, and their status codes over HTTP and gRPC.

After a permanent error senders drop the data, because the same bytes would fail again. After a `RetryableError` they
keep the data and try again. See "OTLP/gRPC Response" and "OTLP/HTTP Response" in the OTLP specification.
"""

from dataclasses import dataclass
from enum import StrEnum
from http import HTTPStatus

import grpc


class RequestError(Exception):
    """Base class of the errors with which the collector refuses a request. The message is sent to the client."""


class MalformedRequest(RequestError):
    """Error for a request whose body or headers are invalid."""


class PayloadTooLarge(RequestError):
    """Error for a request body that exceeds a size limit, before or after decompression."""


class UnsupportedMediaType(RequestError):
    """Error for a request whose content type or content encoding is not supported."""


class Unauthenticated(RequestError):
    """Error for a request without a valid API token or key."""


class Forbidden(RequestError):
    """Error for a request that this client may not send, for example with the API key of another tenant."""


class RetryCause(StrEnum):
    """Why a sender has to repeat its request: label `cause` of `spanhouse_otlp_requests_overloaded_total`."""

    REQUESTS = "requests"  # max_requests
    MEMORY = "memory"
    LOG_QUOTA = "log_quota"
    DISK_RESERVE = "disk_reserve"
    WRITE = "write"  # the disk failed
    RATE = "rate"  # tenant_rates
    SLOW_BODY = "slow_body"
    TOKEN = "token"  # noqa: S105 - the store cannot tell whether it exists
    STARTING = "starting"
    STOPPING = "stopping"
    FAILURE = "failure"  # an unexpected exception


class RetryableError(RequestError):
    """Error for a request that cannot be accepted now. The sender should try again after `retry_after` seconds."""

    def __init__(self, message: str, retry_after: float, cause: RetryCause) -> None:
        super().__init__(message)
        self.retry_after = retry_after
        self.cause = cause


class RateLimitExceeded(RetryableError):
    """Error for a request of a tenant that sends faster than its rate limit allows."""


@dataclass(frozen=True, slots=True)
class ErrorStatus:
    """HTTP and gRPC status codes of an error. outcome: label in the metric `spanhouse_otlp_requests_total`."""

    http: HTTPStatus
    grpc: grpc.StatusCode
    outcome: str


ERROR_STATUS: dict[type[RequestError], ErrorStatus] = {
    MalformedRequest: ErrorStatus(HTTPStatus.BAD_REQUEST, grpc.StatusCode.INVALID_ARGUMENT, "malformed"),
    PayloadTooLarge: ErrorStatus(HTTPStatus.REQUEST_ENTITY_TOO_LARGE, grpc.StatusCode.RESOURCE_EXHAUSTED, "too_large"),
    UnsupportedMediaType: ErrorStatus(
        HTTPStatus.UNSUPPORTED_MEDIA_TYPE, grpc.StatusCode.UNIMPLEMENTED, "unsupported_media"
    ),
    Unauthenticated: ErrorStatus(HTTPStatus.UNAUTHORIZED, grpc.StatusCode.UNAUTHENTICATED, "unauthenticated"),
    Forbidden: ErrorStatus(HTTPStatus.FORBIDDEN, grpc.StatusCode.PERMISSION_DENIED, "forbidden"),
    RetryableError: ErrorStatus(HTTPStatus.SERVICE_UNAVAILABLE, grpc.StatusCode.UNAVAILABLE, "overloaded"),
    # Exporters retry RESOURCE_EXHAUSTED only if the response has RetryInfo, which retryable errors include.
    RateLimitExceeded: ErrorStatus(HTTPStatus.SERVICE_UNAVAILABLE, grpc.StatusCode.RESOURCE_EXHAUSTED, "rate_limited"),
}


def too_many_items(max_items: int, item_name: str) -> PayloadTooLarge:
    limit = f"{max_items} {item_name}"
    return PayloadTooLarge(f"the request has more than {limit}; send smaller batches or raise max_items")
