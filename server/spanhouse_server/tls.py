"""TLS certificates of the server, which are reloaded when their files change."""

import ssl
from pathlib import Path

import grpc
from spanhouse_runtime.reloadable_file import ReloadableFile


class TlsError(Exception):
    """Error for a missing or invalid file with a TLS certificate or key."""


class Tls(ReloadableFile):
    """The TLS certificate that HTTP and gRPC servers share. The constructor raises TlsError for invalid files.

    Changed files apply to new connections.
    """

    def __init__(self, cert: Path, key: Path, client_ca: Path | None) -> None:
        self._cert, self._key, self._client_ca = cert, key, client_ca
        super().__init__("tls_cert", [path for path in (cert, key, client_ca) if path])

    def _load(self) -> dict[str, object]:
        contexts = {require: self._create_context(require_certificate=require) for require in (False, True)}
        self._certificate = self._read_certificate()
        self._contexts = contexts
        self._client_context: ssl.SSLContext | None = None
        return {"tls_cert": str(self._cert)}

    def http_context(self, *, require_certificate: bool) -> ssl.SSLContext:
        """Return the TLS configuration for an HTTP server. require_certificate: if `tls_client_ca` is set."""

        def use_current_certificate(connection: ssl.SSLObject, _: str | None, __: ssl.SSLContext) -> None:
            connection.context = self._contexts[require_certificate]

        context = self._create_context(require_certificate=require_certificate)
        context.sni_callback = use_current_certificate  # called at each handshake, also without a server name
        return context

    def client_context(self) -> ssl.SSLContext:
        """Return the TLS configuration for requests to other members, which presents the certificate. Raises OSError.

        It trusts the system's authorities, those of clients, and the file with the certificate itself.
        """
        if (context := self._client_context) is None:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
            context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN
            context.load_default_certs()
            for path in filter(None, (self._cert, self._client_ca)):
                context.load_verify_locations(path)
            context.load_cert_chain(self._cert, self._key, password=b"")
            self._client_context = context
        return context

    def grpc_credentials(self) -> grpc.ServerCredentials:
        """Return the TLS configuration for one gRPC server. Clients need a certificate if `tls_client_ca` is set."""
        current = self._certificate

        def fetch_changed_certificate() -> grpc.ServerCertificateConfiguration | None:
            """Return the certificate if it has changed since the last handshake. gRPC calls this in its own thread."""
            nonlocal current
            if current is self._certificate:
                return None
            current = self._certificate
            return current

        return grpc.dynamic_ssl_server_credentials(
            current,
            fetch_changed_certificate,  # type: ignore[arg-type]  # the stub lacks None for no change
            self._client_ca is not None,
        )

    def _create_context(self, *, require_certificate: bool) -> ssl.SSLContext:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.minimum_version = ssl.TLSVersion.TLSv1_2
        # A resumed session would bypass changed certificate authorities.
        context.options |= ssl.OP_NO_TICKET
        context.num_tickets = 0
        try:
            # Without a password, OpenSSL would ask the terminal.
            context.load_cert_chain(self._cert, self._key, password=b"")
        except OSError as error:
            files = f"{self._cert} and {self._key}"
            raise TlsError(f"{files} are not a certificate and its key: {_reason(error)}") from error
        if self._client_ca is not None:
            context.verify_mode = ssl.CERT_REQUIRED if require_certificate else ssl.CERT_OPTIONAL
            try:
                context.load_verify_locations(self._client_ca)
            except OSError as error:
                raise TlsError(f"{self._client_ca} contains no certificate authorities: {_reason(error)}") from error
        return context

    def _read_certificate(self) -> grpc.ServerCertificateConfiguration:
        try:
            cert, key = self._cert.read_bytes(), self._key.read_bytes()
            client_ca = self._client_ca.read_bytes() if self._client_ca else None
        except OSError as error:
            raise TlsError(f"{error.filename}: {error.strerror}") from error
        return grpc.ssl_server_certificate_configuration([(key, cert)], root_certificates=client_ca)


def _reason(error: OSError) -> str:
    """Return OpenSSL's name of an error, such as KEY_VALUES_MISMATCH, or the message of the operating system."""
    return getattr(error, "reason", None) or error.strerror or str(error)
