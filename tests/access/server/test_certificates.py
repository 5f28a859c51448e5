import ssl

import grpc
import httpx2
import pytest
from spanhouse_query.compat.jaeger.messages import SERVICE

from tests.access.server.installation import running_installation
from tests.server.tls_files import CA, TlsFiles
from tests.support.polling import MAX_SECONDS


def call_with_certificate(server, common_name):
    """Return the name of the client, the HTTP status of a query, and the status of a gRPC call."""
    certificate = CA.issue_cert("client.example", common_name=common_name)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    CA.configure_trust(context)
    certificate.configure_cert(context)
    url = f"https://{server.addresses['http']}"
    with httpx2.Client(base_url=url, verify=context, timeout=MAX_SECONDS, trust_env=False) as client:
        name, status = client.get("/api/v1/me").json()["name"], client.get("/api/v1/views").status_code
    files = (CA.cert_pem, certificate.private_key_pem, certificate.cert_chain_pems[0])
    credentials = grpc.ssl_channel_credentials(*(file.bytes() for file in files))
    with grpc.secure_channel(server.addresses["jaeger_grpc"], credentials) as channel:
        return name, status, channel.unary_unary(f"/{SERVICE}/GetServices").future(b"").code().name


@pytest.mark.slow
def test_common_name_selects_the_user_over_http_and_grpc(tmp_path):
    flags = TlsFiles(tmp_path / "tls").mutual_flags
    with running_installation(tmp_path / "data", "--access=required", *flags) as installation:
        server = installation.server
        assert call_with_certificate(server, "Erin") == ("erin", 200, "OK")
        assert call_with_certificate(server, "sam") == ("sam", 403, "PERMISSION_DENIED")
        assert call_with_certificate(server, None) == ("", 401, "UNAUTHENTICATED")
        assert server.stop() == 0
    assert not (server.data_dir / "owner.token").exists()
    assert "audit log head" in server.log
