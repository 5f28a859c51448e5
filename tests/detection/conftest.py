from tests.alerting.evaluation.conftest import anyio_backend as anyio_backend
from tests.alerting.evaluation.conftest import scenario as scenario
from tests.alerting.evaluation.conftest import store as store
from tests.alerting.evaluation.conftest import tenant as tenant
