"""The image that the Containerfile builds, on stand-ins for its base images."""

import pytest

from tests.deploy.conftest import ROOT
from tests.deploy.containers import one_container
from tests.deploy.containers.podman import running_podman
from tests.deploy.containers.stand_ins import create_stand_ins
from tests.deploy.containers.thin_image import CONTAINERFILE, IMAGE
from tests.support.effort import IS_RELEASE

pytestmark = [pytest.mark.slow, pytest.mark.timeout(1700)]


@pytest.mark.skipif(not IS_RELEASE, reason="`make test-release` builds the image")
def test_image_does_the_main_job_with_its_native_module_web_ui_and_bytecode():
    with running_podman() as podman:
        flags = create_stand_ins(podman)
        podman.build(*flags, "--layers=false", "--memory=4g", f"--file={CONTAINERFILE}", f"--tag={IMAGE}", ROOT)

        client = one_container.run_main_job(podman)

        assert b'<script type="module"' in client.request("/")[1]
        check = "python", "-Iv", "-m", "spanhouse_cli.health_check"
        imports = podman.run("podman", "exec", one_container.NAME, *check).stderr.splitlines()
        sources = [line for line in imports if line.startswith("# code object from")]
        assert sources
        assert [line for line in sources if not line.endswith(".pyc'")] == []
        assert "spanhouse-agent" in podman("exec", one_container.NAME, "spanhouse-agent", "--help")
