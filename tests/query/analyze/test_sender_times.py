"""Groups by an attribute of the resource do not depend on when the spans arrived."""

import pytest
from spanhouse_runtime.units import DAY_NS, HOUR_NS, MINUTE_NS

from tests.support.clock import NOW
from tests.support.spans import SERVER, request, span

pytestmark = pytest.mark.slow

START = NOW // HOUR_NS * HOUR_NS - DAY_NS


@pytest.mark.parametrize("endpoint", ["analyze", "latency"])
def test_early_and_late_spans_keep_their_resource(service, tenant, endpoint):
    for version, delay in {"sent-early": -HOUR_NS, "sent-late": DAY_NS}.items():
        export = request({"web": [span(kind=SERVER, start=START)]}, version=version)
        service.feed([export], tenant=tenant, received_at=START + delay)
    parameters = {"from": START, "to": START + MINUTE_NS, "group_by": "resource.service.version"}

    text = service.response(f"/api/v1/{endpoint}", parameters, tenant=tenant).text

    assert '"sent-early"' in text
    assert '"sent-late"' in text
