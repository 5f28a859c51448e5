import pytest

from tests.access.server.installation import running_installation
from tests.support.enrolment import agent_secret, bearer, create_enrolment, enrol


@pytest.fixture(scope="package")
def required(tmp_path_factory):
    """Return an installation that requires a login, behind a proxy on this machine."""
    flags = ["--access=required", "--sender-access=required", "--public-url=https://traces.example.org"]
    flags += ["--trusted-proxies=127.0.0.1", "--proxy-user-header=X-Forwarded-User"]
    with running_installation(tmp_path_factory.mktemp("required") / "data", *flags) as installation:
        server, tokens = installation.server, installation.tokens
        tokens["enrolment"] = create_enrolment(server, bearer(tokens["admin@shop"]), expires="1d")["token"]
        tokens["agent"] = agent_secret()
        assert enrol(server, tokens["enrolment"], tokens["agent"], "web")[0] == 200
        yield installation


@pytest.fixture(scope="package")
def laptop(tmp_path_factory):
    """Return an installation without options for access."""
    with running_installation(tmp_path_factory.mktemp("laptop") / "data") as installation:
        yield installation
