import json
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest
from spanhouse_cli.api import Api
from spanhouse_cli.errors import CommandError, Conflict, NotAllowed
from spanhouse_cli.server_url import CommandConfiguration
from spanhouse_server.configuration.loading import load

from tests.server.tls_files import CA, TlsFiles
from tests.support.command import invoke_command, running_server


class Recorder(BaseHTTPRequestHandler):
    """Records requests. `/status/N` has that status, and the body of `/cut` ends early."""

    protocol_version = "HTTP/1.1"

    def do_GET(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.server.requests.append((self.command, self.path, self.headers, body))
        path = self.path.partition("?")[0]
        content = json.dumps({"nodes": [], "meta": {"truncated": False}, "detail": "the reason"}).encode()
        self.send_response(int(path[-3:]) if path.startswith("/status/") else 200)
        self.send_header("Transfer-Encoding", "chunked")
        self.send_header("Spanhouse-Rows", "7")
        self.end_headers()
        self.wfile.write(b"%x\r\n%s\r\n%s" % (len(content), content, b"" if path == "/cut" else b"0\r\n\r\n"))
        self.close_connection = True

    do_POST = do_GET

    def log_message(self, *_):
        pass


@pytest.fixture
def recorder():
    with ThreadingHTTPServer(("127.0.0.1", 0), Recorder) as server:
        server.requests, server.url = [], f"http://127.0.0.1:{server.server_port}"
        thread = threading.Thread(target=server.serve_forever, args=(0.01,))
        thread.start()
        yield server
        server.shutdown()
        thread.join()


@pytest.fixture
def api(recorder):
    configuration = load({})
    return Api(CommandConfiguration(configuration.settings, configuration.origins, None, recorder.url), "shop")


@pytest.fixture(scope="module")
def tls(tmp_path_factory):
    return TlsFiles(tmp_path_factory.mktemp("url") / "tls")


@pytest.fixture(scope="module")
def team(tls):
    """Run a server with HTTPS, a path prefix and a login. Its certificate is only valid for 127.0.0.1."""
    certificate = CA.issue_cert("127.0.0.1")
    tls.replace("cert.pem", certificate.cert_chain_pems[0].bytes())
    tls.replace("key.pem", certificate.private_key_pem.bytes())
    flags = [*tls.flags, "--access=required", "--public-url=https://localhost/traces/", "--no-self-tracing"]
    # A server starts although the variable is no option.
    with running_server("up", tls.path.parent / "data", *flags, SPANHOUSE_URL="https://spanhouse.example") as server:
        token = invoke_command("tokens", "add", "ci", "--role=admin", f"--data-dir={server.data_dir}").stdout.strip()
        yield {
            "SPANHOUSE_URL": f"https://{server.addresses['http']}/traces/",
            "SPANHOUSE_TOKEN": token,
            "SPANHOUSE_DATA_DIR": str(server.data_dir),
            "SSL_CERT_FILE": str(tls.path / "ca.pem"),
        }


@pytest.mark.slow
@pytest.mark.parametrize(
    "command", ["services", "traces", "analyze", "logs", "explain", "status", "primary", "alerts list", "users list"]
)
def test_commands_reach_a_server_with_https_a_prefix_and_a_token(team, command):
    url, environment = team["SPANHOUSE_URL"], team | {"SPANHOUSE_URL": ""}
    for result in (
        invoke_command(*command.split(), **team | {"SPANHOUSE_DATA_DIR": ""}),
        invoke_command(*command.split(), f"--url={url}", **environment),
        invoke_command(*command.split(), f"--http={url}", **environment),
    ):
        assert result.returncode == 0, result.stderr


@pytest.mark.slow
@pytest.mark.parametrize("command", ["analyze", "users list"])
def test_url_of_the_local_server_does_not_get_the_owner_token(team, command):
    result = invoke_command(*command.split(), "--url", team["SPANHOUSE_URL"], **team | {"SPANHOUSE_TOKEN": ""})
    assert (result.returncode, "answered 401" in result.stderr) == (1, True)


@pytest.mark.slow
def test_authority_and_host_name_are_verified(team, tls):
    other_authority = invoke_command(
        "analyze", "--url", team["SPANHOUSE_URL"], **team | {"SSL_CERT_FILE": str(tls.path / "other-ca.pem")}
    )
    other_name = invoke_command("analyze", "--url", team["SPANHOUSE_URL"].replace("127.0.0.1", "localhost"), **team)

    assert (other_authority.returncode, other_name.returncode) == (1, 1)
    assert "is not trusted" in other_authority.stderr
    assert "Hostname mismatch" in other_name.stderr


def test_flags_take_precedence_over_the_variable(recorder, closed_address, tmp_path):
    unused = {"SPANHOUSE_URL": f"http://{closed_address}"}

    assert invoke_command("nodes", f"--url={recorder.url}", **unused).returncode == 0
    assert invoke_command("nodes", f"--http=127.0.0.1:{recorder.server_port}", **unused).returncode == 0
    assert "no Spanhouse runs on" in invoke_command("nodes", f"--data-dir={tmp_path}", **unused).stderr
    assert "cannot be combined" in invoke_command("nodes", f"--url={recorder.url}", f"--data-dir={tmp_path}").stderr


@pytest.mark.parametrize(
    "url",
    ["", "{}", "ftp://{}", "http://", "http://{}:x", "http://{}/?a=hunter2", "http://{}/#a", "http://me:hunter2@{}"],
)
def test_invalid_url_is_refused_without_being_shown(url, closed_address):
    result = invoke_command("nodes", "--url", url.format(closed_address))
    assert (result.returncode, result.stderr.startswith("Error: --url: ")) == (2, True)
    assert "hunter2" not in result.stderr


def test_url_is_reached_through_the_proxy_of_the_environment(recorder):
    result = invoke_command("nodes", "--url=http://spanhouse.test/a", http_proxy=recorder.url, no_proxy="")
    assert (result.returncode, recorder.requests[0][1]) == (0, "http://spanhouse.test/a/api/v1/nodes?limit=10000")


def test_dots_as_a_name_select_no_other_path(api, recorder):
    api.request("/api/v1/users/../sessions", q="/../")
    assert recorder.requests[0][1] == "/api/v1/users/%2E%2E/sessions?q=%2F..%2F"


@pytest.mark.parametrize(("body", "sent"), [(None, ("GET", b"")), ({"a": 1}, ("POST", b'{"a": 1}'))])
def test_stream_has_headers_and_chunks(api, recorder, body, sent):
    with api.stream("/rows", body, q="a b") as (headers, chunks):
        assert (headers["spanhouse-rows"], json.loads(b"".join(chunks))["nodes"]) == ("7", [])

    ((method, path, request_headers, content),) = recorder.requests
    assert ((method, content), path, request_headers["X-Scope-OrgID"]) == (sent, "/rows?q=a+b", "shop")


@pytest.mark.parametrize(("status", "error"), [(400, CommandError), (401, NotAllowed), (409, Conflict)])
def test_stream_raises_the_errors_of_a_request(api, status, error):
    with pytest.raises(error, match=f"answered {status}: the reason"), api.stream(f"/status/{status}"):
        pass


def test_stream_that_breaks_off_is_an_error(api):
    with pytest.raises(CommandError, match="broke off"), api.stream("/cut") as (_, chunks):
        list(chunks)


def test_url_in_the_environment_does_not_silently_replace_another_selection(tmp_path):
    environment = {"SPANHOUSE_URL": "http://127.0.0.1:1", "SPANHOUSE_DATA_DIR": str(tmp_path)}

    result = invoke_command("delete", "--tenant=shop", "--yes", **environment)

    assert result.returncode == 2
    assert "both SPANHOUSE_URL and SPANHOUSE_DATA_DIR" in result.stderr
