"""Edits in a group of real servers, while the primary is killed again and again."""

import http.client
import itertools
import json
import random
import signal
import ssl
import threading
from collections import defaultdict
from contextlib import ExitStack, closing, suppress

import pytest
import trustme

from tests.support.command import SHUTDOWN_TIMEOUT, run_command, running_command, running_server
from tests.support.effort import IS_RELEASE
from tests.support.polling import MAX_SECONDS, eventually
from tests.support.ports import free_ports

KILLS = 20 if IS_RELEASE else 2
WITNESSES = [True, False] if IS_RELEASE else [True]
TARGET = "127.0.0.1:1"
RULE_GROUP = {"rules": [{"alert": "Up", "expr": "up"}]}
# The body that has a number, by the path of each kind.
BODIES = {
    "checks": lambda number: {"http": f"http://{TARGET}/?token=s3cr3t", "service": str(number), "paused": True},
    "alerts/rules": lambda number: {"measure": "promql", "query": "up", "threshold": number, "paused": True},
    "slos": lambda number: {"service": str(number), "objective": 99},
    "receivers": lambda number: {"type": "telegram", "settings": {"bot_token": "s3cr3t", "chat_id": str(number)}},
}


class Group:
    """allowed: by path, the last confirmed number and the later ones without a confirmation. None is a deletion."""

    def __init__(self, path, stack, has_witness, **process_options):
        self._process_options = process_options
        self.path, self.stack, self.servers = path, stack, {}
        self.allowed, self.confirmations = defaultdict(lambda: {None}), 0
        self._random, self._numbers = random.Random(1), itertools.count(1)
        self._ports = dict(zip("abc", free_ports(3), strict=True))
        self.urls = {name: f"https://127.0.0.1:{port}" for name, port in self._ports.items()}
        authority, self._tls = trustme.CA(), ssl.create_default_context()
        authority.configure_trust(self._tls)
        authority.cert_pem.write_to_path(path / "ca.pem")
        authority.issue_cert("127.0.0.1").private_key_and_cert_chain_pem.write_to_path(path / "tls.pem")
        (path / "members.key").write_text("0123456789abcdef")
        if has_witness:
            flags = f"--data-dir={path / 'c'}", SHUTDOWN_TIMEOUT, *self._flags("c")
            stack.enter_context(running_command(path / "c.log", "witness", *flags, **process_options))
        for name in "ab" if has_witness else "abc":
            self.start(name)

    def start(self, name):
        (key := self.path / f"{name}.key").write_text(name * 32)
        flags = f"--secrets-key-file={key}", "--no-self-tracing", "--no-self-metrics", "--no-local-agent"
        flags += (f"--alerting-file={self.path / 'alerting.yaml'}", *self._flags(name))
        self.servers[name] = self.stack.enter_context(
            running_server("up", self.path / name, *flags, **self._process_options)
        )

    def request(self, name, method, path, body=None):
        address, content = self.servers[name].addresses["http"], body and json.dumps(body)
        with closing(http.client.HTTPSConnection(address, timeout=MAX_SECONDS, context=self._tls)) as connection:
            connection.request(method, f"/api/v1/{path}", content, {"content-type": "application/json"})
            with connection.getresponse() as response:
                return response.status, json.loads(response.read() or "null")

    def find_primary(self, *, accepts_changes=True):
        for name in self.servers:
            answer = self.request(name, "GET", "primary")[1]
            if answer["state"] == "primary" and not (accepts_changes and answer["read_only_because"]):
                return name
        return None

    def edit(self, name):
        """Change or delete a record, and return whether that is confirmed."""
        kind, number = self._random.choice(list(BODIES)), next(self._numbers)
        path = f"{kind}/r{self._random.randrange(4)}"
        is_deletion = None not in self.allowed[path] and self._random.random() < 0.3
        value, previous = None if is_deletion else number, self.allowed[path]
        self.allowed[path] = previous | {value}
        status, answer = self.request(name, *(("DELETE", path) if is_deletion else ("PUT", path, BODIES[kind](number))))
        assert status in (200, 409, 503), answer
        if status != 503:
            self.allowed[path] = {value} if status == 200 else previous
        self.confirmations += status == 200
        return status == 200

    def edit_and_kill(self, name):
        for _ in range(5):
            eventually(lambda: self.edit(self.find_primary() or name))
        killer = threading.Timer(self._random.uniform(0, 2), self.servers[name].stop, [signal.SIGKILL])
        killer.start()
        with suppress(OSError, http.client.HTTPException):
            while True:
                self.edit(name)
        killer.join()
        del self.servers[name]

    def read(self, name):
        """Return the number of each record by its path."""
        checks, groups, slos, receivers = (
            self.request(name, "GET", path)[1][key]
            for path, key in zip(BODIES, ("checks", "groups", "slos", "receivers"), strict=True)
        )
        return {
            **{f"checks/{item['name']}": int(item["service"]) for item in checks},
            **{f"alerts/rules/{item['name']}": item["rules"][0]["threshold"] for item in groups if item["paused"]},
            **{f"slos/{item['name']}": int(item["service"]) for item in slos},
            **{f"receivers/{item['name']}": int(item["settings"]["chat_id"]) for item in receivers if item["settings"]},
        }

    def find_losses(self, name):
        numbers = self.read(name)
        return {path: numbers.get(path) for path, values in self.allowed.items() if numbers.get(path) not in values}

    def _flags(self, name):
        members = " ".join(f"{member}={url}" for member, url in self.urls.items())
        return (
            *(f"--member={name}", f"--members={members}", f"--members-key-file={self.path / 'members.key'}"),
            *(f"--tls-cert={self.path / 'tls.pem'}", f"--tls-key={self.path / 'tls.pem'}"),
            f"--otlp-http=127.0.0.1:{self._ports[name]}",
        )


@pytest.mark.slow
@pytest.mark.timeout(900 + KILLS * 120)
@pytest.mark.parametrize("has_witness", WITNESSES)
def test_kills_of_the_primary_lose_no_confirmed_change(tmp_path, has_witness):
    (tmp_path / "alerting.yaml").write_text("builtin_rules: false\n")
    with ExitStack() as stack:
        group = Group(tmp_path, stack, has_witness)
        for name in group.servers:  # probably before the first election
            assert group.request(name, "PUT", f"alerts/groups/own-{name}", RULE_GROUP)[0] == 200
        for _ in range(KILLS):
            killed = eventually(group.find_primary)
            group.edit_and_kill(killed)
            # With a witness, the new primary must have everything at once. Otherwise it may first copy from a member.
            primary = eventually(lambda: group.find_primary(accepts_changes=not has_witness))
            assert group.find_losses(primary) == {}
            if has_witness:
                status, problem = group.request(primary, "PUT", "slos/refused", BODIES["slos"](0))
                assert (status, "slos/refused" in group.read(primary)) == (409, False), problem
                assert group.request(primary, "PUT", f"alerts/groups/own-{primary}", RULE_GROUP)[0] == 200
            else:  # the killed member returns with an old version
                eventually(lambda: group.edit(group.find_primary() or primary))  # noqa: B023
            group.start(killed)

        eventually(lambda: group.edit(eventually(group.find_primary)))
        eventually(lambda: len({json.dumps(group.read(name), sort_keys=True) for name in group.servers}) == 1)
        assert group.find_losses("a") == {}
        for name in group.servers:
            rule_groups = group.request(name, "GET", "alerts/rules?search=own-")[1]["groups"]
            assert [rule_group["name"] for rule_group in rule_groups] == [f"own-{name}"]
        assert not any("s3cr3t" in log.read_text() for log in tmp_path.glob("*.log"))
        print(f"{KILLS} kills, {group.confirmations} confirmed changes")


@pytest.mark.slow
def test_saved_privacy_rules_reach_all_members_and_a_deletion_names_them(tmp_path):
    def save(name, text):
        revision = group.request(name, "GET", "privacy/rules")[1]["revision"]
        assert group.request(name, "PUT", f"privacy/rules?revision={revision}", {"text": text})[0] == 200

    def wait_for(name, text):
        eventually(lambda: group.request(name, "GET", "privacy/rules")[1]["text"] == text)

    (tmp_path / "alerting.yaml").write_text("builtin_rules: false\n")
    with ExitStack() as stack:
        group = Group(tmp_path, stack, has_witness=True)
        save("a", "- drop: user.id")
        wait_for("b", "- drop: user.id")
        assert group.servers["a"].stop() == 0
        save("b", "- mask: user.id")
        group.start("a")
        wait_for("a", "- mask: user.id")
        preview = run_command("delete", f"--data-dir={tmp_path / 'a'}", "--service=shop", "--dry-run")

    assert "repeat this on b, c" in preview.stdout, preview.stderr
