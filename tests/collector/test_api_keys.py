import os

import pytest
from spanhouse_collector.admission.api_keys import ApiKeyError, ApiKeyFile, add_key, read_keys, revoke_key
from spanhouse_collector.admission.authentication import Authenticator
from spanhouse_collector.errors import Forbidden, MalformedRequest, Unauthenticated

HASH = "sha256:" + "0" * 64


@pytest.fixture
def path(tmp_path):
    return tmp_path / "keys"


def test_key_gives_access_to_its_tenant_and_is_stored_as_hash(path):
    keys = {name: add_key(path, name, tenant) for name, tenant in (("a", "shop"), ("b", "shop"), ("c", "default"))}
    key_file = ApiKeyFile(path)
    assert [key_file.find_tenant(key) for key in keys.values()] == ["shop", "shop", "default"]
    assert [key for key in keys.values() if key.removeprefix("spanhouse_") in path.read_text()] == []
    assert [key_file.find_tenant(key) for key in ("", "x", keys["a"][:-1], keys["a"] + "x", "\udcff")] == [None] * 5


def test_revoking_a_key_keeps_other_lines_and_file_mode(path):
    add_key(path, "a", "shop")
    path.write_text(path.read_text() + "# of the second team\n")
    path.chmod(0o640)
    content = path.read_text()
    key = add_key(path, "b", "shop")
    key_file = ApiKeyFile(path)
    assert key_file.find_tenant(key) == "shop"
    revoke_key(path, "b")
    key_file.refresh()
    assert (key_file.find_tenant(key), path.read_text(), path.stat().st_mode & 0o777) == (None, content, 0o640)


@pytest.mark.skipif(os.geteuid() != 0, reason="needs root")
def test_revoking_a_key_keeps_file_owner_and_symbolic_link(path, tmp_path):
    add_key(path, "a", "shop")
    os.chown(path, 1234, 5678)
    link = tmp_path / "link"
    link.symlink_to(path)
    revoke_key(link, "a")
    assert (path.stat().st_uid, path.stat().st_gid, read_keys(path), link.is_symlink()) == (1234, 5678, [], True)


@pytest.mark.skipif(os.geteuid() != 0, reason="needs root")
def test_key_can_be_revoked_in_a_writable_file_of_another_user(path):
    add_key(path, "a", "shop")
    path.chmod(0o666)
    path.parent.chmod(0o777)
    for directory in path.parents[1:4]:
        directory.chmod(directory.stat().st_mode | 0o111)
    os.seteuid(1234)
    try:
        revoke_key(path, "a")
    finally:
        os.seteuid(0)
    assert (read_keys(path), path.stat().st_uid, list(path.parent.iterdir())) == ([], 0, [path])


def test_invalid_file_keeps_previous_keys(path, caplog):
    key = add_key(path, "a", "shop")
    key_file = ApiKeyFile(path)
    path.write_text("nonsense\n")
    for _ in range(2):
        key_file.refresh()
    assert (key_file.find_tenant(key), caplog.text.count("stay in use")) == ("shop", 1)


def test_key_can_be_added_after_a_line_without_newline(path):
    path.write_text(f"a shop {HASH}")
    key = add_key(path, "b", "shop")
    assert ApiKeyFile(path).find_tenant(key) == "shop"


@pytest.mark.parametrize(
    ("content", "message"),
    [
        ("a shop", r"keys:1: expected `NAME TENANT sha256:HEX`"),
        (f"# keys\n\na shop {HASH}0", r"keys:3: the hash must be sha256: and 64 hexadecimal digits"),
        (f"a sh/op {HASH}", r"keys:1: invalid tenant 'sh/op': use 1 to 64"),
        (f"a/b shop {HASH}", r"keys:1: invalid key name 'a/b'"),
        (f"a shop {HASH}\na other {HASH}", r"keys:2: duplicate key name 'a'"),
        (None, r"cannot read .*keys: No such file"),
    ],
)
def test_error_for_invalid_file_names_the_line(path, content, message):
    if content is not None:
        path.write_text(content)
    with pytest.raises(ApiKeyError, match=message):
        ApiKeyFile(path)


def test_error_for_invalid_tenant_of_new_key_names_no_header(path):
    with pytest.raises(ApiKeyError, match="invalid tenant 'sh/op': use 1 to 64"):
        add_key(path, "a", "sh/op")


def test_key_names_are_unique(path):
    add_key(path, "a", "shop")
    with pytest.raises(ApiKeyError, match="already has a key named 'a'"):
        add_key(path, "a", "other")
    with pytest.raises(ApiKeyError, match="has no key named 'b'"):
        revoke_key(path, "b")
    assert [(key.name, key.tenant) for key in read_keys(path)] == [("a", "shop")]


def test_key_determines_the_tenant(path):
    bearer = f"Bearer {add_key(path, 'a', 'shop')}"
    authenticate = Authenticator(ApiKeyFile(path)).authenticate
    assert [authenticate(header, None) for header in (bearer, bearer.replace("B", "b", 1))] == ["shop", "shop"]
    assert authenticate(bearer, "shop") == "shop"
    with pytest.raises(Forbidden, match="does not belong to the tenant"):
        authenticate(bearer, "default")
    with pytest.raises(MalformedRequest):
        authenticate(bearer, "a/b")
    for header in (None, "", "Bearer", "Bearer ", "Bearer x", f"Basic {bearer[7:]}", bearer[7:]):
        with pytest.raises(Unauthenticated):
            authenticate(header, "shop")


def test_header_determines_the_tenant_without_keys():
    authenticate = Authenticator(None).authenticate
    assert [authenticate(None, None), authenticate("Bearer x", "shop")] == ["default", "shop"]
