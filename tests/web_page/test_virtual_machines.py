"""Virtual machines and containers, from libvirt through a real agent to the page of their host."""

import subprocess
import sys

import pytest
from playwright.sync_api import expect

from tests.support.libvirt import running_libvirt
from tests.support.polling import eventually
from tests.web_page.servers import quiet_server

pytestmark = pytest.mark.slow

ODD_NAME = '<b>"mail" ü'


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with quiet_server(tmp_path_factory.mktemp("machines")) as server:
        yield server


@pytest.fixture
def libvirt(server, tmp_path):
    """Start libvirt and an agent on a host with a container."""
    with running_libvirt() as libvirt:
        cgroup = libvirt.root / "sys/fs/cgroup" / ("c0ffee12" * 8)
        cgroup.mkdir(parents=True)
        files = {"cpu.stat": "usage_usec 1", "memory.current": "5000000", "memory.stat": "", "memory.max": "max"}
        for name, text in files.items():
            (cgroup / name).write_text(text)
        command = [sys.executable, "-m", "spanhouse_agent", f"--collector={server.http_url}", f"--data-dir={tmp_path}"]
        options = ["--host-name=kvm-1", f"--host-root={libvirt.root}", "--scrapers=containers,virtual_machines"]
        with subprocess.Popen([*command, *options, "--interval=2s"]) as agent:
            yield libvirt
            agent.terminate()


def test_host_lists_its_machines_and_containers(libvirt, server, session):
    libvirt.virsh("define", libvirt.describe("backup"))
    for name in ("web", ODD_NAME):
        libvirt.virsh("create", libvirt.describe(name))
    (node,) = eventually(lambda: server.get_json("/api/v1/nodes", name="kvm-1")["nodes"])

    page = session.open(f"/network?node={node['id']}")

    machines = page.get_by_role("list", name="Virtual machines").get_by_role("listitem")
    expect(machines).to_have_count(3)
    expect(page.get_by_role("list", name="Largest containers")).to_contain_text("c0ffee12c0ffCPU 0 cores, memory 5")

    libvirt.qemu(ODD_NAME).kill()
    expect(machines.locator(".state-label")).to_have_text(["crashed", "stopped", "running"])
    expect(machines).to_contain_text([ODD_NAME, "backup", "MB, disks"])

    libvirt.stop()
    expect(page.get_by_role("complementary")).to_contain_text("the state of the machines is unknown")
    expect(machines.locator(".state-label")).to_have_text(["crashed"])
