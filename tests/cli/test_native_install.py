"""The command that ends the reduced mode, for each way to install Spanhouse."""

import json
import sys

import pytest
from spanhouse_storage.native_install import describe_command

FLAGS = "--verbose --no-cache-dir --force-reinstall"
PIP = f"/opt/venv/bin/python -m pip install {FLAGS}"


@pytest.fixture
def command_for(tmp_path, monkeypatch):
    """Return a function that gives the command for an installation with some content of direct_url.json."""
    metadata = tmp_path / "spanhouse-1.2.3.dist-info"
    metadata.mkdir()
    (metadata / "METADATA").write_text("Name: spanhouse\nVersion: 1.2.3\n")
    (tmp_path / "pip.py").touch()
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setattr(sys, "prefix", str(tmp_path))
    monkeypatch.setattr(sys, "executable", "/opt/venv/bin/python")

    def command_for(origin):
        if origin:
            (metadata / "direct_url.json").write_text(json.dumps(origin))
        return describe_command()

    return command_for


@pytest.mark.parametrize(
    ("url", "shown"),
    [
        ("https://git.example.org/s.git", "https://git.example.org/s.git"),
        ("https://me:p@ss@git.example.org:8443/s.git", "https://git.example.org:8443/s.git"),
        ("https://token@git.example.org/s.git?token=secret", "https://git.example.org/s.git"),
        ("ssh://git:secret@git.example.org/s.git", "ssh://git@git.example.org/s.git"),
        ("file:///srv/s.git", "file:///srv/s.git"),
    ],
)
def test_git_url_has_the_installed_commit_and_no_credentials(command_for, url, shown):
    origin = {"url": url, "vcs_info": {"vcs": "git", "requested_revision": "main", "commit_id": "abc123"}}

    assert command_for(origin) == f"`{PIP} 'git+{shown}@abc123#subdirectory=native'`"


def test_checkout_uses_make_only_in_an_environment_from_make(command_for, tmp_path):
    checkout = tmp_path / "my source"
    (checkout / "native").mkdir(parents=True)
    origin = {"url": checkout.as_uri(), "dir_info": {"editable": True}}
    assert command_for(origin) == f"`{PIP} '{checkout}/native'`"

    (tmp_path / ".packages").touch()
    assert command_for(origin) == f"`cd '{checkout}' && make install`"


@pytest.mark.parametrize(
    "origin", [None, {"url": "file:///dist/s.whl", "archive_info": {}}, {"url": "file:///deleted", "dir_info": {}}]
)
def test_unknown_source_never_gives_the_name_of_the_package(command_for, origin):
    assert command_for(origin) == f"`{PIP} ./native` in the source of Spanhouse 1.2.3"


def test_environment_without_pip_uses_uv(command_for, monkeypatch):
    monkeypatch.setitem(sys.modules, "pip", None)

    assert command_for(None).startswith(f"`uv pip install --python /opt/venv/bin/python {FLAGS} ./native`")
