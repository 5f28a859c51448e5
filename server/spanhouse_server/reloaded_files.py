"""Files with TLS certificates, API keys, sampling rates and privacy rules, which are reloaded when they change."""

import asyncio
from dataclasses import dataclass

from spanhouse_collector.admission.api_keys import ApiKeyError, ApiKeyFile
from spanhouse_collector.privacy.geo import GeoFile
from spanhouse_collector.privacy.policy import PrivacyPolicy, read_key
from spanhouse_collector.sampling_file import SamplingFile
from spanhouse_runtime.config_file import InvalidFile

from spanhouse_server.configuration.settings import Settings
from spanhouse_server.errors import ConfigurationError
from spanhouse_server.tls import Tls, TlsError

INTERVAL_SECONDS = 1.0


@dataclass(frozen=True, slots=True)
class ReloadedFiles:
    """The TLS certificate, API keys and sampling rates, which are None without a file, and the privacy rules."""

    tls: Tls | None
    keys: ApiKeyFile | None
    sampling: SamplingFile | None
    privacy: PrivacyPolicy

    @classmethod
    def load(cls, settings: Settings, *, for_collector: bool) -> ReloadedFiles:
        """Load the configured files, `for_collector` also API keys and sampling rates. Raises ConfigurationError."""
        keys_file, sampling_file = settings.keys_file, settings.sampling_file
        try:
            return cls(
                tls=_load_tls(settings),
                keys=ApiKeyFile(keys_file) if keys_file and for_collector else None,
                sampling=SamplingFile(sampling_file) if sampling_file and for_collector else None,
                privacy=_load_privacy(settings, for_collector=for_collector),
            )
        except TlsError as error:
            raise ConfigurationError(f"cannot set up TLS: {error}") from error
        except InvalidFile as error:
            raise ConfigurationError(f"sampling_file: {error}") from error
        except ApiKeyError as error:
            raise ConfigurationError(f"keys_file: {error}; `spanhouse keys add` creates the first key") from error

    async def watch(self) -> None:
        """Check every second whether the files have changed, and reload them. Runs until the task is cancelled."""
        candidates = (self.tls, self.keys, self.sampling, self.privacy, self.privacy.geo_file)
        files = [file for file in candidates if file and file.has_files]
        while files:
            await asyncio.sleep(INTERVAL_SECONDS)
            for file in files:
                await asyncio.to_thread(file.refresh)


def _load_privacy(settings: Settings, *, for_collector: bool) -> PrivacyPolicy:
    try:
        key = read_key(settings.privacy_key_file) if settings.privacy_key_file else None
    except InvalidFile as error:
        raise ConfigurationError(f"privacy_key_file: {error}") from error
    try:
        geo_file = GeoFile(settings.privacy_geo_file) if settings.privacy_geo_file else None
    except InvalidFile as error:
        raise ConfigurationError(f"privacy_geo_file: {error}") from error
    key_path = settings.data_dir / "privacy-suffix.key" if for_collector else None
    try:
        return PrivacyPolicy(
            settings.privacy_file,
            is_strict=settings.privacy == "strict",
            masks_credentials=settings.privacy != "off",
            key=key,
            suffix_key_path=key_path,
            geo_file=geo_file,
        )
    except InvalidFile as error:
        raise ConfigurationError(f"privacy_file: {error}") from error


def _load_tls(settings: Settings) -> Tls | None:
    if settings.tls_cert is None or settings.tls_key is None:
        return None
    return Tls(settings.tls_cert, settings.tls_key, settings.tls_client_ca)
