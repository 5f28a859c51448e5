import os
import shutil
import subprocess
import threading
from collections import Counter

import psutil
import pytest
from spanhouse_agent.scrapers.filesystems import FilesystemScraper
from spanhouse_agent.scrapers.host import MAX_POINTS, MAX_SERIES, SCRAPERS, HostScrapers
from spanhouse_agent.scrapers.isolation import IsolatedCalls

from tests.agent.scrapers.simulated_host import GIB, values
from tests.support.children import Child
from tests.support.polling import MAX_SECONDS


def create(host, *names):
    return HostScrapers(names, root=host.root, timeout=MAX_SECONDS)


def test_scrapers_read_this_machine(caplog):
    points = HostScrapers(SCRAPERS, timeout=MAX_SECONDS).scrape(1)

    assert sum(values(points, "system.memory.usage", "state").values()) == psutil.virtual_memory().total
    assert values(points, "system.cpu.logical.count") == {"": os.cpu_count()}
    assert {"system.uptime", "system.cpu.load_average.15m"} <= {point.metric.name for point in points}
    assert "the scraper" not in caplog.text


def test_cpu_times_are_deltas_without_guests(host):
    scrapers = create(host, "cpu")
    assert not values(scrapers.scrape(10), "system.cpu.time", "state")
    host.spend(user=60, guest=50, system=30, idle=20, iowait=10)

    points = scrapers.scrape(40)

    times = {state: seconds for state, seconds in values(points, "system.cpu.time", "state").items() if seconds}
    assert times == {"user": 60, "system": 30, "idle": 20, "wait": 10}
    assert values(points, "system.cpu.utilization") == {"": 0.75}
    assert {(point.start, point.at) for point in points if point.metric.kind == "counter"} == {(10, 40)}


def test_added_cpu_and_decreasing_iowait_give_no_wrong_times(host):
    scrapers = create(host, "cpu")
    scrapers.scrape(1)
    host.cpus += 1
    host.spend(idle=1e6)
    assert not values(scrapers.scrape(2), "system.cpu.time", "state")

    host.spend(user=1, idle=1, iowait=-5)
    assert values(scrapers.scrape(3), "system.cpu.utilization") == {"": 0.5}


def test_memory_that_can_be_reclaimed_is_not_used(host):
    points = create(host, "memory").scrape(1)

    assert values(points, "system.memory.usage", "state") == {"used": 8 * GIB, "free": 2 * GIB, "cached": 6 * GIB}
    assert values(points, "system.memory.utilization") == {"": 0.5}


def test_new_and_reset_interfaces_are_left_out_for_one_report(host):
    scrapers = create(host, "network")

    def received(now, **totals):
        host.set_interfaces(virtual=["lo", "veth1"], lo=now * 1000, veth1=now * 1000, **totals)
        sizes = values(scrapers.scrape(now), "system.network.io", "direction", "device")
        return {key.removeprefix("receive "): size for key, size in sizes.items() if key.startswith("receive")}

    assert received(1, eth0=1000, eth1=9000) == {}
    assert received(2, eth0=1500, eth1=100, usb0=10**12) == {"eth0": 500}
    assert received(3, eth1=400, usb0=10**12 + 7) == {"eth1": 300, "usb0": 7}
    assert received(4, eth0=10**9, eth1=400) == {"eth1": 0}


def test_container_reports_its_virtual_ethernet_interface(host):
    scrapers = create(host, "network")
    for now in (1, 2):
        host.set_interfaces(virtual=["lo", "eth0"], lo=now * 9000, eth0=now * 1000)
        points = scrapers.scrape(now)

    assert values(points, "system.network.packets", "direction") == {"receive": 10, "transmit": 20}
    assert values(points, "system.network.errors", "direction") == {"receive": 0, "transmit": 0}


def test_many_disks_are_added_up_without_virtual_ones(host):
    scrapers = create(host, "disk")
    for now in (1, 2):
        host.set_disks(
            virtual=["loop0", "sda1"], loop0=now, sda1=now, **{f"sd{letter}": now * 10 for letter in "abcdef"}
        )
        points = scrapers.scrape(now)

    assert values(points, "system.disk.io_time", "device") == {"sda": 0.01, "sdb": 0.01, "sdc": 0.01, "other": 0.03}
    assert values(points, "system.disk.io", "device", "direction")["other read"] == 30 * 512
    assert values(points, "system.disk.operations", "direction") == {"read": 60, "write": 0}


def test_only_file_systems_that_can_fill_up_are_reported(host):
    (host.root / "hosts").touch()
    host.used_space = {"/": 0.25, "/my data": 0.75}
    host.set_mounts(
        "rootfs / rootfs rw",
        "/dev/sda1 /var/lib/kubelet/pods/1 ext4 rw",
        "/dev/sda1 / ext4 rw,errors=remount-ro",
        r"nas:/data /my\040data nfs4 rw",
        "/dev/sdb /caf\udce9 xfs rw",
        "/dev/sdc /hosts ext4 rw",
        "/dev/loop0 /snap/core squashfs ro",
        "overlay /var/lib/docker/1 overlay rw",
        "tmpfs /run tmpfs rw",
        "systemd-1 /auto autofs rw",
    )

    points = create(host, "filesystem").scrape(1)

    shares = values(points, "system.filesystem.utilization", "type", "mountpoint")
    assert shares == {"ext4 /": 0.25, "nfs4 /my data": 0.75, "xfs /caf\ufffd": 0.5}
    assert values(points, "system.filesystem.usage", "mountpoint", "state")["/ free"] == 750 * 4096


def test_file_system_under_a_read_only_mount_of_itself_is_reported(host):
    host.set_mounts("/dev/sda /nix ext4 rw", "/dev/sda /nix ext4 ro", "/dev/sdb /cd ext4 rw", "/dev/sr0 /cd udf ro")

    assert values(create(host, "filesystem").scrape(1), "system.filesystem.utilization", "mountpoint") == {"/nix": 0.5}


def test_file_systems_of_unknown_types_are_reported(host):
    host.set_mounts(
        *("s3fs /a fuse.s3fs rw", "s3fs /b fuse.s3fs rw", "/dev/fuse /c fuse rw", "/dev/fuse /d fuse rw"),
        *("share /vm 9p rw", "lxcfs /lxc fuse.lxcfs rw"),
    )

    shares = values(create(host, "filesystem").scrape(1), "system.filesystem.utilization", "mountpoint")
    assert shares.keys() == {"/a", "/b", "/c", "/d", "/vm"}


def test_inodes_are_reported_for_the_fullest_file_system_and_while_they_are_short(host):
    host.set_mounts(*(f"/dev/sd{name} /{name} ext4 rw" for name in "abcdefg"))
    scrapers = create(host, "filesystem")
    for used, expected in ((95, {"/f", "/g"}), (20, {"/f", "/g"}), (20, {"/g"})):
        host.used_inodes = {"/f": used, "/g": 99}
        assert values(scrapers.scrape(1), "system.filesystem.inodes.usage", "mountpoint").keys() == expected


@pytest.mark.parametrize("options", ["ro", "rw,emergency_ro"])
def test_file_system_that_became_read_only_is_reported_across_restarts(host, options):
    def start():
        return FilesystemScraper(host.root, MAX_SECONDS, host.root / "mounts.json")

    def report(scraper, options):
        host.set_mounts(f"/dev/sda /data ext4 {options}", "/dev/sda /b ext4 ro", "/dev/sdb /usr ext4 ro")
        return values(scraper(1), "system.filesystem.became_read_only", "mountpoint")

    assert [report(start(), mode) for mode in ("rw", options)] == [{}, {"/data": 1}]
    scraper = start()
    assert [report(scraper, mode) for mode in (options, "rw", "rw")] == [{"/data": 1}, {"/data": 0}, {}]


def test_large_host_fits_into_a_report_with_all_file_systems(host, caplog):
    host.set_mounts(*(f"/dev/sd{number} /{number} ext4 rw" for number in range(20)))
    host.used_space = {f"/{number}": number / 20 for number in range(20)}
    scrapers = create(host, *SCRAPERS[: SCRAPERS.index("connections")])  # the others come after programs
    for now in (1, 2):
        host.spend(idle=1)
        host.set_disks(**{f"sd{number}": now for number in range(20)})
        host.set_interfaces(**{f"eth{number}": now for number in range(20)})
        points = scrapers.scrape(now)

    assert not caplog.text
    assert values(points, "system.filesystem.utilization", "mountpoint") == pytest.approx(host.used_space)
    further = {f"/{number}" for number in range(15)}
    limited = [point for point in points if point.attributes.get("mountpoint") not in further]
    assert len(limited) + 3 * MAX_SERIES <= MAX_POINTS, "ten programs must fit too"
    assert max(Counter(point.metric for point in limited).values()) <= MAX_SERIES


def test_hanging_file_system_does_not_hide_the_others(host):
    release = threading.Event()
    host.set_mounts("/dev/sda1 / ext4 rw", "nas:/ /nas nfs rw")
    host.used_space = {"/nas": release.wait}
    scraper = FilesystemScraper(host.root, timeout=0.01)
    try:
        # On a busy machine, the local file system may miss the timeout too.
        while not (shares := values(scraper(1), "system.filesystem.utilization", "mountpoint")):
            pass
    finally:
        release.set()

    assert shares == {"/": 0.5}


def test_hanging_call_is_not_repeated_until_it_returns(caplog):
    release, calls, isolated = threading.Event(), [], IsolatedCalls("the file system", timeout=0.01)

    def hang():
        calls.append(1)
        return release.wait()

    threads = set(threading.enumerate())
    assert [isolated.run({"/nas": hang}) for _ in range(3)] == [{}, {}, {}]
    release.set()
    for thread in set(threading.enumerate()) - threads:
        if thread.name == "scraper":
            thread.join()

    assert len(calls) == caplog.text.count("cannot read the file system /nas: no response") == 1
    while not isolated.run({"/nas": hang}):
        pass


def test_failing_scraper_is_logged_once_and_stops_no_other(host, caplog):
    (host.root / "proc/1/net/dev").unlink()
    scrapers = create(host, "network", "memory")

    assert all(values(scrapers.scrape(now), "system.memory.utilization") for now in (1, 2))
    assert caplog.text.count("cannot read the scraper network: FileNotFoundError") == 1


def test_processes_are_added_up_by_name(tmp_path):
    name = f"nap{os.getpid()}"
    (tmp_path / name).symlink_to(shutil.which("sh"))
    scrapers = HostScrapers([], [name, "no such program"], timeout=MAX_SECONDS)
    command, pipes = [tmp_path / name, "-c", "echo; read line"], {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with Child(command, **pipes) as first, Child(command, **pipes) as second:
        assert first.stdout.readline() == second.stdout.readline() == b"\n"
        running = scrapers.scrape(1)
    ended = scrapers.scrape(2)

    assert values(running, "process.count", "process.executable.name") == {name: 2, "no such program": 0}
    assert values(running, "process.memory.usage", "process.executable.name")[name] > 0
    assert values(ended, "process.count", "process.executable.name")[name] == 0
    assert values(ended, "process.cpu.time", "process.executable.name")[name] == 0


def test_invalid_arguments_are_rejected_with_their_cause(tmp_path):
    with pytest.raises(ValueError, match="no scraper 'cpus'; choose from cpu, load"):
        HostScrapers(["cpus"])
    with pytest.raises(ValueError, match="11 names, but at most 10"):
        HostScrapers([], list("abcdefghijk"))
    with pytest.raises(ValueError, match="has no proc/1"):
        HostScrapers(SCRAPERS, root=tmp_path)
