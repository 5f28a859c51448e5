from base64 import b64encode
from ipaddress import ip_network

import pytest
from spanhouse_access.credential_cache import MAX_AGE
from spanhouse_access.errors import Conflict, Forbidden, NotFound, TooManyAttempts, Unauthenticated
from spanhouse_access.roles import grants_of_groups
from spanhouse_storage import StoreUnavailable
from spanhouse_storage.pool import Rows

from tests.access.installation import DAY, HOUR, PASSWORD, roles

pytestmark = pytest.mark.anyio
PROXY = {"trusted_proxies": (ip_network("10.0.0.1"),), "proxy_user_header": "X-User"}


def bearer(secret):
    return {"authorization": f"Bearer {secret}"}


@pytest.mark.slow
async def test_revoked_token_is_refused_by_other_processes_and_stays_revoked(start, clock, shared_store):
    first, second = start(), start()
    secret = await first.owner.add_token("Grafana", roles("viewer@shop"))
    identity = await second.identify({"authorization": "basic " + b64encode(f"any:{secret}".encode()).decode()})
    assert (identity.name, identity.method, identity.default_tenant) == ("grafana", "token", "shop")
    (token,) = await first.owner.tokens()
    assert token.last_used == clock.now

    await first.owner.revoke_token("grafana")
    clock.now += MAX_AGE
    await second.directory.tokens.record_use([token])
    shared_store.command("OPTIMIZE TABLE access_tokens FINAL")

    with pytest.raises(Unauthenticated, match="revoked"):
        await second.identify(bearer(secret))
    assert secret not in str([shared_store.rows(f"SELECT * FROM {table}") for table in ("access_tokens", "audit_log")])


@pytest.mark.slow
async def test_token_expires_and_frees_its_name(start, clock):
    process = start()
    secret = await process.owner.add_token("ci", roles("sender"), 3600)
    with pytest.raises(Conflict):
        await process.owner.add_token("ci", roles("sender"))
    clock.now += HOUR

    with pytest.raises(Unauthenticated):
        await process.identify(bearer(secret))
    assert (await process.identify(bearer(await process.owner.add_token("ci", roles("sender"))))).name == "ci"


@pytest.mark.slow
async def test_invitation_works_once_and_is_no_credential(start):
    process = start()
    replaced, invitation = await process.owner.add_user("Alice", roles("admin")), await process.owner.invite("alice")
    assert not (await process.identify({"cookie": f"spanhouse_session_8080={invitation}"})).is_known
    with pytest.raises(Unauthenticated):
        await process.sessions.accept_invitation(replaced, PASSWORD, "")
    with pytest.raises(Unauthenticated, match="link is incomplete"):
        await process.sessions.accept_invitation(invitation[:-1], PASSWORD, "")

    session = await process.sessions.accept_invitation(invitation, PASSWORD, "")

    assert (await process.identify_session(session)).grants == roles("admin")
    with pytest.raises(Unauthenticated):
        await process.sessions.accept_invitation(invitation, PASSWORD, "")


async def test_new_password_ends_other_sessions(start, clock):
    first, second = start(), start()
    old = await first.add_signed_in_user("alice", "viewer")
    identity = await second.identify_session(old)

    new = await first.sessions.change_password(identity, PASSWORD, PASSWORD + " again")

    assert (await second.identify_session(new)).name == "alice"
    clock.now += MAX_AGE
    assert not (await second.identify_session(old)).is_known


@pytest.mark.slow
async def test_session_ends_after_a_week_without_use_or_at_its_lifetime(start, clock):
    process = start(session_lifetime=15 * 86_400)
    used, idle = await process.add_signed_in_user("alice"), await process.sessions.sign_in("ALICE ", PASSWORD, "")
    known = []
    for _ in range(3):
        clock.now += 6 * DAY
        known.append((await process.identify_session(used)).is_known)
        if len(known) == 2:
            assert not (await process.identify_session(idle)).is_known

    assert known == [True, True, False]


@pytest.mark.slow
async def test_sessions_do_not_return_with_their_user(start):
    process = start()
    disabled, deleted = await process.add_signed_in_user("bob"), await process.add_signed_in_user("carol")
    await process.owner.set_disabled("bob", is_disabled=True)
    await process.owner.delete_user("carol")
    for name in ("bob", "carol"):
        with pytest.raises(Unauthenticated):
            await process.sessions.sign_in(name, PASSWORD, "")

    await process.owner.set_disabled("bob", is_disabled=False)
    await process.owner.add_user("carol", roles("admin"))

    assert [(await process.identify_session(session)).is_known for session in (disabled, deleted)] == [False, False]


@pytest.mark.slow
async def test_wrong_passwords_slow_down_the_address_but_not_the_user(start):
    process = start()
    await process.add_signed_in_user("alice")
    for _ in range(10):
        with pytest.raises(Unauthenticated):
            await process.sessions.sign_in("alice", "wrong", "192.0.2.1")

    with pytest.raises(TooManyAttempts):
        await process.sessions.sign_in("alice", PASSWORD, "192.0.2.1")
    assert await process.sessions.sign_in("alice", PASSWORD, "192.0.2.2")


@pytest.mark.slow
async def test_admin_of_a_tenant_manages_nothing_beyond_it(start):
    process = start()
    for name, grants in (("wide", roles("viewer@shop", "admin@bank")), ("none", roles()), ("own", roles("admin@shop"))):
        await process.owner.add_user(name, grants)
    await process.owner.add_token("wide", roles("viewer"))
    admin = process.admin("admin@shop", "editor")

    for attempt in (
        lambda: admin.invite("wide"),
        lambda: admin.invite("none"),
        lambda: admin.sign_out("wide"),
        lambda: admin.delete_user("wide"),
        lambda: admin.set_disabled("wide", is_disabled=True),
        lambda: admin.set_roles("wide", roles("viewer@shop")),
        lambda: admin.set_roles("own", roles("viewer")),
        lambda: admin.add_user("new", roles("viewer@bank")),
        lambda: admin.add_token("new", roles("viewer")),
        admin.verify_audit_log,
    ):
        with pytest.raises(Forbidden):
            await attempt()
    with pytest.raises(NotFound):
        await admin.revoke_token("wide")
    assert ([user.name for user in await admin.users()], await admin.tokens()) == (["own"], [])
    assert [record.target for record in await admin.audit_records(0, 1 << 60, limit=9)] == ["own: admin@shop"]


@pytest.mark.slow
async def test_account_of_a_provider_has_the_roles_of_its_groups_only(start, clock):
    process = start(group_roles={"ops": roles("editor@shop"), "*": roles("viewer@demo")})
    await process.owner.add_user("alice", roles("admin"))
    session = await process.sessions.sign_in_from_provider("Alice", "https://id.example.org 1", ["ops", "hr"], "")

    assert (await process.identify_session(session)).grants == roles("editor@shop", "viewer@demo")
    assert session.seconds == 12 * 3600
    await process.sessions.sign_in_from_provider("auth0|17", "https://id.example.org auth0|17", [], "")
    with pytest.raises(NotFound):
        await process.owner.sign_out(" ")
    assert [await process.owner.sign_out(name) for name in ("alice", "auth0|17")] == [1, 1]
    assert not (await process.identify_session(session)).is_known


@pytest.mark.slow
async def test_session_counts_behind_a_proxy_that_passes_on_its_own_password(start):
    process = start()
    session = await process.sessions.sign_in_from_provider("alice", "issuer 17", [], "::1")
    cookie = {"cookie": f"spanhouse_session_8080={session.secret}"}

    assert (await process.identify({**cookie, "authorization": "Basic YTpi"})).name == "alice"
    with pytest.raises(Unauthenticated, match="token is unknown"):
        await process.identify(cookie | bearer(session.secret))
    with pytest.raises(Unauthenticated, match="token is incomplete"):
        await process.identify(bearer(session.secret[:-1]))


@pytest.mark.slow
async def test_names_of_all_scripts_and_of_directories_can_be_users(start):
    process = start()
    for name in ("İpek", "प्रिया", "สมศักดิ์", "O\u2019Brien", "CORP\\nina", "ann_example.com#EXT#@example.org"):
        await process.owner.add_user(name, roles("viewer"))
        assert (await process.identify(certificate=name)).grants == roles("viewer"), name


def test_letter_case_of_groups_matters_except_in_addresses():
    group_roles = {"Kim@example.org": roles("editor"), "ops": roles("admin")}
    assert grants_of_groups(group_roles, ["kim@Example.org", "Ops"]) == roles("editor")
    assert grants_of_groups(group_roles, ["\N{KELVIN SIGN}im@example.org"]) == roles()


async def test_only_trusted_proxies_and_certificates_name_users(start):
    process = start(**PROXY)
    await process.owner.add_user("alice", roles("editor"))
    headers = {"x-user": "alice", "authorization": "Basic YTpi"}

    assert (await process.identify(headers, peer="10.0.0.1")).grants == roles("editor")
    assert (await process.identify(certificate="alice")).grants == roles("editor")
    assert not (await process.identify({"x-user": "alice"}, peer="10.0.0.2")).is_known
    with pytest.raises(Unauthenticated):
        await process.identify(headers, peer="10.0.0.2")


@pytest.mark.slow
async def test_owner_token_works_only_on_this_machine(start):
    process = start()
    headers = bearer(process.authentication.owner_token)

    assert (await process.identify(headers)).grants == roles("admin")
    with pytest.raises(Unauthenticated):
        await process.identify(headers, peer="192.0.2.1")
    with pytest.raises(Unauthenticated):
        await process.identify({**headers, "x-forwarded-for": "192.0.2.1"})


@pytest.mark.slow
async def test_result_that_a_stopping_store_cuts_off_is_an_error(start, monkeypatch):
    process = start()
    session, secret = await process.add_signed_in_user("alice"), await process.owner.add_token("ci", roles("sender"))

    async def no_rows(*_):
        return Rows([], 0, 0)

    monkeypatch.setattr(process.directory.pool, "rows", no_rows)

    for attempt in (
        lambda: process.identify_session(session),
        lambda: process.identify(bearer(secret)),
        lambda: process.owner.add_user("alice", roles("viewer")),
        process.owner.tokens,
        process.owner.verify_audit_log,
    ):
        with pytest.raises(StoreUnavailable):
            await attempt()


@pytest.mark.slow
async def test_tokens_in_use_are_renewed_with_one_read(start, clock, monkeypatch):
    first, second = start(), start()
    secrets = [await first.owner.add_token(f"reader-{number}", roles("viewer")) for number in range(3)]
    for secret in secrets * 2:
        await second.identify(bearer(secret))
    await first.owner.revoke_token("reader-2")
    clock.now += MAX_AGE
    reads, read_rows = [], second.directory.pool.rows

    async def count_reads(*arguments, **keywords):
        reads.append(arguments)
        return await read_rows(*arguments, **keywords)

    monkeypatch.setattr(second.directory.pool, "rows", count_reads)

    assert [(await second.identify(bearer(secret))).name for secret in secrets[:2]] == ["reader-0", "reader-1"]
    with pytest.raises(Unauthenticated, match="revoked"):
        await second.identify(bearer(secrets[2]))
    assert len(reads) == 1


@pytest.mark.slow
async def test_request_with_one_token_is_no_use_of_another(start, clock):
    process, first_use = start(), clock.now
    idle, active = [await process.owner.add_token(name, roles("viewer")) for name in ("idle", "active")]
    for _ in range(2):
        await process.identify(bearer(idle))
    clock.now += DAY

    await process.identify(bearer(active))

    last_uses = {token.name: token.last_used for token in await process.owner.tokens()}
    assert last_uses == {"idle": first_use, "active": clock.now}


@pytest.mark.slow
async def test_only_admin_cannot_give_up_the_role(start):
    process = start()
    await process.add_signed_in_user("ada", "admin@mill")
    await process.owner.add_user("invited", roles("admin@mill"))
    await process.add_signed_in_user("elsewhere", "admin@farm")
    ada = process.admin("admin@mill")

    for attempt in (
        lambda: ada.set_roles("ada", roles("editor@mill")),
        lambda: ada.set_disabled("ada", is_disabled=True),
        lambda: ada.delete_user("ada"),
    ):
        with pytest.raises(Conflict, match="ada is the only user with the role admin@mill"):
            await attempt()
    await ada.set_roles("ada", roles("admin@mill", "sender@mill"))

    await process.add_signed_in_user("successor", "admin@mill")
    await ada.set_roles("ada", roles("editor@mill"))
    assert (await process.directory.users.get("ada")).grants == roles("editor@mill")
