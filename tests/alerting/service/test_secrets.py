"""Processes of one store with different keys, as during a rolling update."""

import pytest
from prometheus_client import CollectorRegistry
from spanhouse_alerting.receivers.stored_receiver import StoredReceiver
from spanhouse_alerting.runtime import AlertingOptions
from spanhouse_alerting.service import Alerting
from spanhouse_storage.secret_keys import RECEIVERS, SecretKey, SecretKeys, UnreadableSecret
from spanhouse_storage.stored_secrets import StoredSecrets

pytestmark = pytest.mark.anyio

OLD, NEW = SecretKey(b"o" * 32), SecretKey(b"n" * 32)


def receiver(name):
    return StoredReceiver(name=name, type="webhook", settings={"url": f"https://example.org/{name}"}, updated_at=1)


@pytest.fixture
def start(store, monkeypatch):
    def start_process(*keys):
        monkeypatch.setattr(store, "secret_keys", SecretKeys(*keys))
        return Alerting(store, AlertingOptions(is_only_process=False), CollectorRegistry())

    return start_process


@pytest.mark.slow
async def test_leader_without_the_key_hands_over_to_a_process_that_has_it(store, start):
    old = start(OLD)
    await old.write("default", [receiver("first")])
    await old.step()
    assert old.status().is_leader

    new = start(NEW, OLD)
    await StoredSecrets(store).encrypt()
    await new.write("default", [receiver("second")])
    await old.step()
    await new.step()

    assert (old.status().is_leader, new.status().is_leader) == (False, True)
    assert f"is encrypted with the key {NEW.id}, but secrets_key_file has the key {OLD.id}" in old.status().store_error
    restarted = start(NEW)
    await restarted.refresh()
    assert restarted.stored_receivers("default") == {name: receiver(name) for name in ("first", "second")}


@pytest.mark.parametrize("change", [{"tenant": "other"}, {"key": "other"}, {"version": 2}])
def test_encrypted_value_belongs_to_its_row(change):
    keys, row = SecretKeys(NEW), {"tenant": "shop", "kind": "receiver", "key": "pager", "version": 1, "body": "sécret"}
    encrypted = keys.encrypt(RECEIVERS, row)
    assert keys.decrypt(RECEIVERS, encrypted) == "sécret"
    with pytest.raises(UnreadableSecret, match="was changed"):
        keys.decrypt(RECEIVERS, encrypted | change)
