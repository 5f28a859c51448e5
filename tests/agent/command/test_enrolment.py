import pytest
from spanhouse_agent.command.enrolment import Enrolment, prepare_token
from spanhouse_agent.command.options import Options
from spanhouse_agent.delivery.access import CollectorAccess

from tests.agent.collector import running_collector


@pytest.mark.parametrize("status", [401, 404, 410])
def test_copy_of_a_third_party_has_no_part_in_the_enrolment(tmp_path, status):
    with running_collector() as collector, running_collector() as third_party, running_collector() as member:
        collector.status, third_party.status = 503, status
        member.respond = lambda *_: (200, {}, b"enrolled")
        copies = (third_party.url,), (member.url,)
        options = Options(collectors=(collector.url,), copies=copies, enrolment_token="secret", data_dir=tmp_path)
        file = prepare_token(options)
        token, access = file.read_text(), CollectorAccess(key_file=file)

        Enrolment(options, "id-1", access).attempt()

    assert [headers["x-enrolment-token"] for _, headers in collector.requests] == ["secret"]
    assert [headers["x-enrolment-token"] for _, headers in third_party.requests] == [None]
    assert file.read_text() == token
    assert access.is_enrolled
