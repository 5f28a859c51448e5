from tests.support.command import (
    http_request,
)


def is_ready(address):
    try:
        return http_request(address, "GET", "/readyz")[0] == 200
    except ConnectionRefusedError:
        return False
