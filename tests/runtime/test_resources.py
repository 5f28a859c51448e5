import pytest
from spanhouse_runtime.resources import Resources, limit_by_cgroups

MIB, GIB = 1 << 20, 1 << 30
MACHINE = Resources(memory=64 * GIB, cores=16)
UNLIMITED = str(2**63 - 4096)
VERSION_2 = "30 24 0:26 / {}/v2 rw shared:4 - cgroup2 cgroup2 rw,nsdelegate"


def version_1(root="/"):
    names = ("cpuset", "cpu,cpuacct", "memory")
    return "\n".join(f"31 24 0:27 {root} {{0}}/{name} ro - cgroup cgroup rw,{name}" for name in names)


CASES = {
    "container with version 2": (
        ("0::/", VERSION_2),
        {"v2/memory.max": 600 * MIB, "v2/memory.high": "max", "v2/cpu.max": "50000 100000"},
        Resources(600 * MIB, 1),
    ),
    "limits of ancestors": (
        ("0::/pods/pod:7/app", VERSION_2),
        {
            "v2/pods/memory.max": 8 * GIB,
            "v2/pods/cpu.max": "250000 100000",
            "v2/pods/pod:7/memory.max": GIB,
            "v2/pods/pod:7/app/memory.max": "max",
            "v2/pods/pod:7/app/cpu.max": "max 100000",
            "v2/pods/other/memory.max": MIB,
        },
        Resources(GIB, 3),
    ),
    "throttling limit": (("0::/a", VERSION_2), {"v2/a/memory.high": GIB}, Resources(GIB, 16)),
    "host with both versions": (
        ("5:cpuset:/\n4:memory:/a/b\n3:cpu,cpuacct:/c\n0::/", f"{VERSION_2.format('{0}')}\n{version_1()}"),
        {
            "memory/a/memory.limit_in_bytes": 700 * MIB,
            "memory/a/b/memory.limit_in_bytes": UNLIMITED,
            "cpu,cpuacct/c/cpu.cfs_quota_us": 40000,
            "cpu,cpuacct/c/cpu.cfs_period_us": 10000,
            "cpu,cpuacct/cpu.cfs_quota_us": -1,
            "cpu,cpuacct/cpu.cfs_period_us": 100000,
        },
        Resources(700 * MIB, 4),
    ),
    "container with version 1 and a hidden ancestor": (
        ("4:memory:/docker/1f", version_1("/docker/1f")),
        {
            "memory/memory.limit_in_bytes": UNLIMITED,
            "memory/memory.stat": f"rss 4096\nhierarchical_memory_limit {GIB}",
        },
        Resources(GIB, 16),
    ),
    "limits above the machine": (
        ("0::/", VERSION_2),
        {"v2/memory.max": 128 * GIB, "v2/cpu.max": "6400000 100000"},
        MACHINE,
    ),
    "unexpected content": (("0::/", VERSION_2), {"v2/memory.max": "", "v2/memory.stat": "a b c"}, MACHINE),
    "nothing mounted": (("0::/", "22 1 8:1 / / rw - ext4 /dev/sda1 rw"), {}, MACHINE),
}


@pytest.mark.parametrize(("process", "files", "expected"), CASES.values(), ids=CASES)
def test_smallest_limits_of_the_cgroups_apply(tmp_path, process, files, expected):
    groups, mounts = process
    for name, content in {"cgroup": groups, "mountinfo": mounts.format(tmp_path), **files}.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(f"{content}\n")

    assert limit_by_cgroups(MACHINE, tmp_path) == expected


def test_system_without_cgroups_has_the_resources_of_the_machine(tmp_path):
    assert limit_by_cgroups(MACHINE, tmp_path) == MACHINE
