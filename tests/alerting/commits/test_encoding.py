import json
import math
from types import MappingProxyType

import numpy as np
import pytest
from spanhouse_alerting.commits.encoding import RecordDecoder, encode_record
from spanhouse_alerting.records.alert import Alert
from spanhouse_alerting.records.notification import Attempt, Notification

DECODER = RecordDecoder([Alert, Notification])
ALERT = Alert(labels={"alertname": "Down"}, state="firing", active_at=1)


@pytest.mark.parametrize("value", [math.nan, math.inf, -math.inf, 0.1, None])
def test_nested_records_keep_special_numbers_and_texts(value):
    alert = Alert(labels={"\udc80": "a\ud800 \0 😀"}, state="firing", active_at=1, value=value, recent_firings=(1, 2))
    notification = Notification(
        id="1",
        receiver="team",
        group_key="\udfff",
        reason="changed",
        created_at=2,
        alerts=(alert,),
        attempts=(Attempt(integration="webhook[0]", at=3, is_delivered=False, response="\ud83d"),),
    )
    body = encode_record(notification)
    assert body.isascii()
    assert repr(DECODER.decode("notification", body)) == repr(notification)


def test_numpy_numbers_and_other_mappings_are_stored_as_plain_ones():
    alert = Alert(labels=MappingProxyType(ALERT.labels), state="firing", active_at=np.int64(1))
    assert DECODER.decode("alert", encode_record(alert)) == ALERT


def test_unknown_fields_are_ignored_and_unreadable_records_are_skipped(caplog):
    decoder, fields = RecordDecoder([Alert]), json.loads(encode_record(ALERT))
    assert decoder.decode("alert", json.dumps(fields | {"future": [1]})) == ALERT
    assert decoder.decode("future", "{}") is None
    assert decoder.decode("alert", json.dumps(fields | {"state": "future"})) is None
    assert decoder.decode("alert", "{") is None
    assert caplog.text.count("cannot read a stored record") == 1
