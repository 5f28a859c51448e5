"""The calls of an import are known only after the next rollup. Times are minutes after noon."""

import pytest

from tests.detection.test_excuses import System
from tests.query.service import fresh_tenant, running_service
from tests.query.service_map.test_service_map_too_busy import roll_up_until
from tests.support.spans import request

pytestmark = pytest.mark.slow


def test_rule_learns_from_calls_that_are_rolled_up_after_its_start(open_shared_store, tmp_path):
    with open_shared_store() as store, running_service(store, tmp_path) as service:
        system = System(store, fresh_tenant(), tmp_path)
        system.use("DependencyFailing")

        def send(minutes, catalog):
            system.visit(minutes, catalog=catalog)
            system.send(request({name: spans for (name, _), spans in system.spans.items()}), arrival=10)
            system.spans.clear()

        send(range(12), "refused")
        roll_up_until(service, 0)
        send(range(-45, 0), "answered")
        service.client.portal.call(system.evaluate, 9)
        assert system.firing() == set()

        roll_up_until(service, 0)
        service.client.portal.call(system.evaluate, 10)

        assert system.firing() == {("DependencyFailing", "catalog")}
