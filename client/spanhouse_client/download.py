"""Writing of a streamed response into a file, which appears only when it is complete."""

from http.client import HTTPResponse, IncompleteRead
from pathlib import Path
from secrets import token_hex
from shutil import copyfileobj


def download(response: HTTPResponse, path: Path) -> None:
    """Replace a file by the body of a response. Raises OSError if that breaks off, and then changes no file."""
    path = path.resolve()
    if path.exists() and not path.is_file():
        raise OSError(f"{path} is no regular file, so it cannot be replaced")
    partial = path.with_name(f".{path.name}.{token_hex(4)}.partial")
    try:
        with partial.open("xb") as file:
            copyfileobj(response, file)
        if response.length:  # a proxy has announced a length, which `read` does not check
            raise IncompleteRead(b"", response.length)
        partial.replace(path)
    except IncompleteRead:
        raise ConnectionError(f"the response broke off, so {path} was not written; see the server's log") from None
    finally:
        partial.unlink(missing_ok=True)
