"""Damage one random file of a stopped data directory in each round, start Spanhouse, and compare its answers.

Each answer must be complete, or say that data is damaged. A refused start must name the damage, and a revoked token
must never work. Otherwise the exit code is 1. Half of the rounds lack the inventory, as after a crash.

    python -m tests.system.soak_damage --rounds 200 --seed 1
"""

import argparse
import json
import random
import re
import shutil
import sys
import tempfile
from collections import Counter, defaultdict
from pathlib import Path
from urllib.parse import urlencode

from spanhouse_server import runtime_file

from tests.support.command import FREE_PORTS, RunningServer, running_command
from tests.support.damage import WAYS, damage
from tests.support.polling import eventually
from tests.support.spans import SECOND
from tests.system.damaged_data import QUIET, create_directory, damaged_parts
from tests.system.test_upgrade_with_state import READS


def list_requests(directory):
    """Return the paths of requests, and the field of each response that has the data."""
    times, end = urlencode(directory.range()), directory.range()["to"] // SECOND
    return {
        f"/api/v1/traces?{times}&limit=500": "traces",
        f"/api/v1/traces?{times}&q=other&limit=3": "traces",
        f"/api/v1/traces/{directory.trace_id}/analysis": "critical_path",
        f"/api/v1/services?{times}": "services",
        f"/api/v1/service-map?{times}": "edges",
        f"/api/v1/logs?{times}&limit=500": "logs",
        f"/api/v1/logs/counts?{times}": "counts",
        f"/prometheus/api/v1/query?query=sum_over_time(shelves[2d])&time={end}": "data",
        **dict.fromkeys(READS, ""),
    }


def read_answers(server, directory):
    """Return the data of each response, and whether the response says that data is damaged."""
    owner = {"Authorization": f"Bearer {(server.data_dir / 'owner.token').read_text().strip()}"}
    answers = {}
    for path, field in list_requests(directory).items():
        status, body = server.get(path, headers=owner)
        document = json.loads(body)
        if status != 200:  # settings have no `meta`, so the status of the store speaks for them
            answers[path] = (status, document), b"damaged" in body or not field
        elif field:
            answers[path] = document[field], bool(document.get("meta", {}).get("damage") or document.get("warnings"))
        else:
            answers[path] = READS[path] in body.decode(), True
    return answers


def start(data, process, log):
    """Return the running server, or None if it has ended."""

    def read_addresses():
        return runtime_file.read(data / "spanhouse.json")

    eventually(lambda: read_addresses() or process.poll() is not None)
    return RunningServer(process, data, log, read_addresses()) if process.poll() is None else None


def try_directory(data, directory, expected):
    """Return the outcome, or with `expected` None the answers. Raises AssertionError for a wrong outcome."""
    log = data.with_suffix(".log")
    with running_command(log, "up", f"--data-dir={data}", "--access=required", *FREE_PORTS, *QUIET) as process:
        if (server := start(data, process, log)) is None:
            errors = [line for line in log.read_text().splitlines() if not re.match(r"\S+ (INFO|WARNING) ", line)]
            assert len(errors) == 1, errors
            assert re.search("damaged|missing|cannot be read", errors[0]), errors
            return "refused to start"
        revoked = {"Authorization": f"Bearer {directory.state.tokens['leaked']}"}
        assert server.get("/api/v1/services", headers=revoked)[0] in (401, 503)
        answers = read_answers(server, directory)
        if expected is None:
            return answers
        wrong = {path: answer for path, answer in answers.items() if answer[0] != expected[path][0]}
        silent = {path: str(content)[:300] for path, (content, is_reported) in wrong.items() if not is_reported}
        assert not silent, silent
        if wrong:
            eventually(lambda: damaged_parts(server))
        return "reported the damage" if wrong else "complete"


def choose_file(data, generator):
    """Choose the kind of file first. Otherwise most rounds would damage a definition or a replaced part."""
    kinds = defaultdict(list)
    for path in sorted(path for path in data.rglob("*") if path.is_file() and not path.is_symlink()):
        kinds[path.suffix if path.suffix in (".sql", ".idx") else re.sub(r"\d+", "", path.name)].append(path)
    files = kinds[generator.choice([*sorted(kinds), *["data.bin"] * 5])]
    return generator.choices(files, [path.stat().st_size + 1 for path in files])[0]


def run_soak(scratch, directory, rounds, seed):
    """Return how often each outcome occurred, and the descriptions of the rounds that failed."""
    generator, outcomes, failures = random.Random(seed), Counter(), []
    expected = try_directory(directory.copy(scratch / "intact"), directory, None)
    empty = {path: content for path, (content, _) in expected.items() if not content or isinstance(content, tuple)}
    assert not empty, empty
    for number in range(rounds):
        data = directory.copy(scratch / f"round-{number}")
        if has_crashed := generator.random() < 0.5:
            (data / "engine/inventory.json").unlink()
        file, way = choose_file(data, generator), generator.choice(WAYS)
        damage(file, way, generator.choice([0, generator.random()]))
        try:
            outcomes[try_directory(data, directory, expected)] += 1
            shutil.rmtree(data)
        except AssertionError as error:
            failures.append(f"{file} {way}{' after a crash' * has_crashed}: {error}")
            print(failures[-1], file=sys.stderr)
    return outcomes, failures


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=200)
    parser.add_argument("--seed", type=int, default=1)
    arguments, scratch = parser.parse_args(), Path(tempfile.mkdtemp(prefix="spanhouse-damage-"))
    outcomes, failures = run_soak(scratch, create_directory(scratch / "original"), arguments.rounds, arguments.seed)
    print(json.dumps({**outcomes, "failed": len(failures)}))
    if not failures:
        shutil.rmtree(scratch)
    return int(bool(failures))


if __name__ == "__main__":
    sys.exit(main())
