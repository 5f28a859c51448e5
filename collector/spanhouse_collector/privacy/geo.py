"""The countries and regions of addresses, from a file in the MaxMind DB format."""

import logging
import re
import shutil
from collections.abc import Callable
from functools import lru_cache, partial
from itertools import islice
from pathlib import Path
from tempfile import NamedTemporaryFile
from typing import TYPE_CHECKING

from opentelemetry.proto.common.v1.common_pb2 import KeyValueList
from spanhouse_runtime.config_file import InvalidFile
from spanhouse_runtime.reloadable_file import ReloadableFile

if TYPE_CHECKING:
    from maxminddb import Reader

logger = logging.getLogger(__name__)

GEO_KEYS = ("geo.country.iso_code", "geo.region.iso_code")
MAX_ADDRESS_BYTES = 256  # of a text with addresses; senders choose it, and it is the key of a cache
_CACHE_SIZE = 32_768
_CHECKED_NETWORKS = 10_000
# It leaves out ports, brackets, prefix lengths, and the `::ffff:` before an IPv4 address, also with its zeros.
ADDRESS = re.compile(
    rb"(?<![\w.])(?:\d{1,3}\.){3}\d{1,3}(?![\w.])|(?<![\w:])(?!0000)[0-9a-f]{4}(?::[0-9a-f]{0,4}){2,7}", re.IGNORECASE
)
_COUNTRY_CODE = re.compile("(?!ZZ)[A-Z]{2}")  # DB-IP writes ZZ for reserved networks
_REGION_CODE = re.compile("[A-Z0-9]{1,3}")

Location = bytes
"""The `geo.*` attributes as a serialized `KeyValueList`. It is empty for an unknown address."""
type Locate = Callable[[bytes], Location]


class GeoFile(ReloadableFile):
    """The content of `privacy_geo_file`. The constructor raises InvalidFile.

    locate: returns the location of the first known address in a text. Each reload replaces it, and so its caches.
    """

    locate: Locate

    def __init__(self, path: Path) -> None:
        super().__init__("privacy_geo_file", [path])

    def _load(self) -> None:
        reader = _open_copy(self._paths[0])
        # The inner cache serves the texts that differ only in a port or a proxy.
        look_up = lru_cache(_CACHE_SIZE)(partial(self._look_up, reader))
        self.locate = lru_cache(_CACHE_SIZE)(partial(_locate_first, look_up))

    def _look_up(self, reader: Reader, address: bytes) -> Location:
        try:
            return _read_location(reader.get(address.decode()))
        except Exception as error:  # damage has many forms, and the library's messages quote the address
            is_invalid_address = type(error) is ValueError  # also IPv6 with a file for IPv4
            if not is_invalid_address and not self.error:
                self.error = f"{self._paths[0]} is damaged"
                logger.error("privacy_geo_file: %s; some addresses are removed without a country", self.error)
            return b""


def _locate_first(look_up: Locate, text: bytes) -> Location:
    locations = map(look_up, ADDRESS.findall(text))
    return next(filter(None, locations), b"")


def _open_copy(path: Path) -> Reader:
    """Open a private copy, because the library maps its file, and an update in place would crash the process."""
    import maxminddb

    try:
        with NamedTemporaryFile(prefix="spanhouse-geo-") as copy:
            shutil.copyfile(str(path), copy.name)
            reader = maxminddb.open_database(copy.name)
        has_countries = any(_read_location(record) for _, record in islice(reader, _CHECKED_NETWORKS))
    except OSError as error:
        if error.filename == str(path):
            raise InvalidFile(f"cannot read {path}: {error.strerror}") from error
        raise InvalidFile(f"cannot copy {path} to the temporary directory: {error.strerror or error}") from error
    except Exception as error:  # damage has many forms
        raise InvalidFile(f"{path} is damaged or is not an MMDB file; if it is an archive, unpack it") from error
    if not has_countries:
        raise InvalidFile(f"{path} has no country codes; use a database of countries or cities")
    return reader


def _read_location(record: object) -> Location:
    match record:
        # MaxMind and DB-IP nest their codes. IPinfo has the code in `country` if there is no `country_code`.
        case {"country": {"iso_code": str(country)}} | {"country_code": str(country)} | {"country": str(country)}:
            return _encode_location(country, _read_region(record))
    return b""


def _read_region(record: object) -> str:
    match record:
        case {"subdivisions": [{"iso_code": str(region)}, *_]} | {"region_code": str(region)}:
            return region
    return ""


@lru_cache(_CACHE_SIZE)
def _encode_location(country: str, region: str) -> Location:
    if not _COUNTRY_CODE.fullmatch(country):
        return b""
    codes = [country, f"{country}-{region}"] if _REGION_CODE.fullmatch(region) else [country]
    attributes = KeyValueList()
    for key, code in zip(GEO_KEYS, codes, strict=False):
        attributes.values.add(key=key).value.string_value = code
    return attributes.SerializeToString()
