import anyio
import pytest
from spanhouse_monitors.checks import catalogue as catalogue_module
from spanhouse_monitors.checks.catalogue import Catalogue, EditRejected
from spanhouse_monitors.checks.definition import StoredDefinition
from spanhouse_runtime.config_file import InvalidFile
from spanhouse_storage import StoreUnavailable

pytestmark = pytest.mark.anyio


async def put(catalogue, tenant, name, host):
    await catalogue.change(tenant, name, lambda _: StoredDefinition(ping=host) if host else None)


def targets(catalogue, tenant):
    return {name: check.target for name, check in catalogue.of(tenant).items()}


async def unavailable(*_):
    raise StoreUnavailable("no connection")


async def test_file_is_reloaded_unless_it_is_invalid(shared_store, tmp_path, caplog):
    path = tmp_path / "checks.yaml"
    with pytest.raises(InvalidFile, match="No such file"):
        Catalogue(shared_store, path, is_only_process=True)
    path.write_text("checks: {a: {ping: one}}\ntenants: {blog: {checks: {b: {ping: two}}}}")
    catalogue = Catalogue(shared_store, path, is_only_process=True)
    before = catalogue.of("default")
    assert sorted(catalogue.tenants()) == ["blog", "default"]

    path.write_text("checks:\n  a: {ping: changed}\n  b: {http: shop}")
    await catalogue.refresh()
    await catalogue.refresh()
    assert catalogue.error_for("default").startswith(f"{path}:3: checks.b.http")
    errors = [catalogue.error_for(tenant) for tenant in ("default", "blog", "other")]
    assert errors == [catalogue.error_for("default"), "the log of the server names the error", None]
    assert caplog.text.count("cannot reload checks_file") == 1
    path.unlink()
    await catalogue.refresh()
    assert "No such file" in catalogue.error_for("default")
    assert catalogue.of("default") is before

    path.write_text("checks: {a: {ping: changed}}")
    await catalogue.refresh()
    assert (targets(catalogue, "default"), catalogue.error_for("default")) == ({"a": "changed"}, None)
    assert "blog" not in catalogue.tenants()


@pytest.mark.slow
@pytest.mark.parametrize("store_config", ["server"], indirect=True)
async def test_processes_see_the_changes_of_one_another_even_with_wrong_clocks(store, tenant):
    ahead = Catalogue(store, None, is_only_process=False, clock=lambda: 9000)
    behind = Catalogue(store, None, is_only_process=False, clock=lambda: 1000)
    await put(ahead, tenant, "a", "one")
    await put(ahead, tenant, "b", "two")
    await put(behind, tenant, "a", "three")
    await put(behind, tenant, "b", None)
    restarted = Catalogue(store, None, is_only_process=True)
    for catalogue in (ahead, behind, restarted):
        await catalogue.refresh()
        assert (targets(catalogue, tenant), catalogue.tenants()) == ({"a": "three"}, [tenant])


async def test_only_process_reads_the_store_until_it_has_succeeded(shared_store, tenant, monkeypatch, caplog):
    await put(Catalogue(shared_store, None, is_only_process=True), tenant, "a", "one")
    catalogue = Catalogue(shared_store, None, is_only_process=True)
    with monkeypatch.context() as patch:
        patch.setattr(shared_store.queries, "rows", unavailable)
        await catalogue.refresh()
        await catalogue.refresh()
    assert (catalogue.is_complete, caplog.text.count("cannot read the stored checks")) == (False, 1)
    await catalogue.refresh()
    assert (catalogue.is_complete, targets(catalogue, tenant)) == (True, {"a": "one"})
    monkeypatch.setattr(shared_store.queries, "rows", lambda *_: pytest.fail("it has read the store again"))
    await catalogue.refresh()


async def test_insert_whose_response_was_lost_takes_effect(shared_store, tenant, monkeypatch):
    catalogue, insert = Catalogue(shared_store, None, is_only_process=True), shared_store.queries.insert

    async def insert_and_fail(*arguments, **options):
        await insert(*arguments, **options)
        await unavailable()

    monkeypatch.setattr(shared_store.queries, "insert", insert_and_fail)
    with pytest.raises(StoreUnavailable):
        await put(catalogue, tenant, "a", "one")
    await catalogue.refresh()
    assert targets(catalogue, tenant) == {"a": "one"}


async def test_file_hides_a_stored_check(shared_store, tenant, tmp_path, caplog):
    path = tmp_path / "checks.yaml"
    path.write_text("")
    catalogue = Catalogue(shared_store, path, is_only_process=True)
    await put(catalogue, tenant, "a", "stored")
    path.write_text(f"tenants: {{'{tenant}': {{checks: {{a: {{ping: written}}}}}}}}")
    await catalogue.refresh()
    assert targets(catalogue, tenant) == {"a": "written"}
    assert f"replaces stored checks of the tenant {tenant}" in caplog.text


async def test_limit_holds_for_concurrent_requests_and_allows_changes(shared_store, tenant, monkeypatch):
    monkeypatch.setattr(catalogue_module, "MAX_STORED_CHECKS", 1)
    catalogue, errors = Catalogue(shared_store, None, is_only_process=True), []

    async def create(name):
        try:
            await put(catalogue, tenant, name, "one")
        except EditRejected as error:
            errors.append(str(error))

    async with anyio.create_task_group() as tasks:
        tasks.start_soon(create, "a")
        tasks.start_soon(create, "b")
    assert errors == ["the API stores at most 1 checks for a tenant; use checks_file"]
    (name,) = catalogue.of(tenant)
    await put(catalogue, tenant, name, "two")
    assert targets(catalogue, tenant) == {name: "two"}


async def test_unreadable_definition_does_not_affect_the_others(shared_store, tenant, caplog):
    shared_store.command(
        "INSERT INTO check_definitions SELECT {tenant:String}, row.1, 1, row.2 FROM (SELECT arrayJoin("
        "[('new', {new:String}), ('old', {old:String})]) AS row)",
        {"tenant": tenant, "new": '{"gopher": "hunter2"}', "old": '{"ping": "a"}'},
    )
    catalogue = Catalogue(shared_store, None, is_only_process=True)
    await catalogue.refresh()
    assert targets(catalogue, tenant) == {"old": "a"}
    assert "cannot read the stored check 'new'" in caplog.text
    assert "hunter2" not in caplog.text
