import pytest
from spanhouse_access.errors import InvalidValue, TooManyAttempts
from spanhouse_access.passwords import check_new_password, hash_password, verify_password
from spanhouse_access.throttle import Throttle

from tests.access.installation import HOUR, MINUTE


@pytest.mark.slow
def test_hash_accepts_the_password_in_any_unicode_form():
    stored = hash_password("caf\u00e9 au lait tous les jours")

    assert stored.startswith("scrypt$32768$8$3$")
    assert verify_password("cafe\u0301 au lait tous les jours", stored)
    assert not verify_password("cafe au lait tous les jours\ud800", stored)
    assert not verify_password("", "")


@pytest.mark.parametrize(
    "password",
    [
        "short but okay",
        "x" * 1025,
        "aaaaaaaaaaaaaaaa",
        "123456789012345",
        "passwordpassword",
        "Password123456789!",
        "qwertyuiop123456",
        "correct horse battery staple",
        "alice.spanhouse.2026",
        "abcabcabcabcabcabc",
        "                ",
    ],
)
def test_weak_password_is_rejected(password):
    with pytest.raises(InvalidValue):
        check_new_password(password, "alice@example.org")


@pytest.mark.parametrize(
    "password", ["purple anchor window garlic", "kX9#mPq2vL!w7Rz", "私の猫は毎朝六時に窓辺で歌を歌う"]
)
def test_strong_password_is_accepted(password):
    assert check_new_password(password, "alice") is None


@pytest.mark.slow
def test_an_hour_of_guessing_evaluates_at_most_70_passwords(clock):
    throttle, evaluated = Throttle(clock), 0
    for attempt in range(10_000):
        clock.now += HOUR // 10_000
        address = f"2001:db8::{attempt:x}"
        try:
            throttle.check(address)
        except TooManyAttempts:
            continue
        throttle.count_failure(address)
        evaluated += 1

    assert 65 <= evaluated <= 70
    throttle.check("2001:db8:1::1")
    clock.now += 10 * MINUTE
    throttle.count_failure("2001:db8::1")
    throttle.check("2001:db8::1")
