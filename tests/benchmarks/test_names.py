import re
import subprocess
import sys

import pytest

from benchmarks.__main__ import find_benchmarks, main
from benchmarks.reporting import ROOT


def test_each_benchmark_in_the_manual_is_accepted():
    names = set()
    for page in [ROOT / "README.md", ROOT / "CONTRIBUTING.md", *ROOT.glob("docs/**/*.md")]:
        names.update(re.findall(r"make bench NAME=([\w.-]+)", page.read_text("utf-8")))

    assert "suite" in names
    assert names <= set(find_benchmarks())


def test_names_come_from_the_files(tmp_path):
    for name in ("__main__", "bench_new", "drills/kill", "whole/__main__", "whole/part", "store_contents"):
        path = tmp_path / f"{name}.py"
        path.parent.mkdir(exist_ok=True)
        path.write_text('\nif __name__ == "__main__":\n    main()\n')
    (tmp_path / "drills/library.py").touch()

    assert find_benchmarks(tmp_path) == {
        "new": "benchmarks.bench_new",
        "drills.kill": "benchmarks.drills.kill",
        "whole": "benchmarks.whole",
    }


@pytest.mark.parametrize("arguments", [["other"], []])
def test_unknown_benchmark_lists_names_that_exist(arguments, monkeypatch):
    monkeypatch.setattr(sys, "argv", ["benchmarks", *arguments])

    with pytest.raises(SystemExit) as failure:
        main()

    modules = find_benchmarks()
    assert failure.value.code.partition("one of: ")[2].split() == sorted(modules)
    for module in modules.values():
        path = ROOT / module.replace(".", "/")
        assert path.with_suffix(".py").exists() or (path / "__main__.py").exists()


@pytest.mark.slow
def test_benchmark_gets_the_arguments_and_sets_the_exit_status():
    command = [sys.executable, "-m", "benchmarks", "ingest", "--no-such-option"]

    process = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)

    assert process.returncode == 2
    assert "unrecognized arguments: --no-such-option" in process.stderr
