import pytest
from spanhouse_storage import TRACES

from tests.support.logs import record
from tests.support.spans import frame, request, span


@pytest.mark.slow
def test_filter_that_is_too_large_is_refused_with_advice_that_works(tenant):
    conditions = [f"a = {number}" for number in range(100)]
    assert "several steps" in tenant.send("/deletions/preview", {"where": " or ".join(conditions)}, 400)["detail"]
    assert tenant.send("/deletions/preview", {"where": " or ".join(conditions[:10])})["spans"] == 0


@pytest.mark.slow
def test_filter_can_have_several_paths_into_maps(tenant, tmp_path):
    spans = [span(), span()]
    for item, user in zip(spans, ("u1", "other"), strict=True):
        item.attributes.extend(record(attributes={"user": {"id": user}}).attributes)
    path = tmp_path / tenant.name
    path.write_bytes(frame(request({"web": spans}).SerializeToString(), tenant=tenant.name))
    tenant.store.insert_segment(path, path.name, TRACES)
    where = " or ".join(f'user.id = "u{number}"' for number in range(2))

    assert tenant.send("/deletions/preview", {"where": where})["spans"] == 1


@pytest.mark.slow
def test_path_into_a_map_finds_a_copy_whose_span_has_expired(tenant, tmp_path):
    item = span()
    item.attributes.extend(record(attributes={"order": {"customer": {"id": 7}}}).attributes)
    path = tmp_path / tenant.name
    path.write_bytes(frame(request({"web": [item, span()]}).SerializeToString(), tenant=tenant.name))
    tenant.store.insert_segment(path, path.name, TRACES)
    tenant.store.command(f"INSERT INTO important_spans SELECT *, 0 FROM spans_v2 WHERE tenant = '{tenant.name}'")
    for table in map(tenant.store.layout.local_table, ("spans_v2", "attribute_keys")):
        tenant.store.command(f"DELETE FROM {table} WHERE tenant = '{tenant.name}'")

    assert tenant.send("/deletions/preview", {"where": "order.customer.id = 7"})["important_copies"] == 1
