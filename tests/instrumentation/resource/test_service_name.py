import shlex
import sys
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st
from spanhouse_instrumentation.resource.build import build_resource
from spanhouse_instrumentation.resource.command_line import Program, parse_command_line
from spanhouse_instrumentation.resource.service_name import find_version, guess_service_name, working_directory
from spanhouse_instrumentation.settings import Settings


@pytest.mark.parametrize(
    ("command", "name"),
    [
        ("python checkout.py", "checkout"),
        ("python -X dev -u -W ignore checkout.py --port 80", "checkout"),
        ("python app.py", "orders"),
        ("python src/main.py", "orders"),
        ("python -m billing", "billing"),
        ("python -um billing.worker", "billing.worker"),
        ("python -m billing.main", "billing"),
        ("python /venv/bin/gunicorn -w 4 -b localhost:8000 billing.wsgi:application", "billing"),
        ("python /venv/bin/gunicorn -w 4 billing", "billing"),
        ("python /venv/bin/gunicorn billing.wsgi:make('x')", "billing"),
        ("python /venv/bin/gunicorn billing.wsgi --bind 0.0.0.0:8000", "billing"),
        ("python /venv/bin/gunicorn -k gevent.pywsgi -w 4 billing.wsgi -b :8000", "billing"),
        ("python /venv/bin/gunicorn -c gunicorn.conf", "orders"),
        ("python /venv/bin/gunicorn -c gunicorn.conf.py billing.wsgi:app", "billing"),
        ("python /venv/bin/gunicorn --config=gunicorn.conf.py billing.wsgi", "billing"),
        ("python /venv/bin/gunicorn --bind unix:shop.sock --preload billing.wsgi:app", "billing"),
        ("python -m uvicorn app.main:app --port 80", "orders"),
        ("python /venv/bin/uvicorn billing.api:app", "billing.api"),
        ("python /venv/bin/fastapi run billing/prices.py", "prices"),
        ("python /venv/bin/flask --app billing run", "billing"),
        ("python /venv/bin/flask run", "orders"),
        ("python /venv/bin/celery -A billing.celery worker -l info", "billing-worker"),
        ("python /venv/bin/celery --app=billing beat", "billing-beat"),
        ("python /venv/bin/pyuwsgi --http :80 -w billing:app", "billing"),
        ("python /venv/bin/pyuwsgi site.ini", "orders"),
        ("/usr/bin/uwsgi --socket web.sock --wsgi-file=billing/wsgi.py", "billing"),
        ("/usr/bin/uwsgi --mount /api=billing:app", "billing"),
        ("python /venv/bin/waitress-serve --port 80 --call billing:create", "billing"),
        ("python /venv/bin/litestar --app billing.asgi:app run", "billing"),
        ("python /venv/bin/streamlit run billing.py", "billing"),
        ("python /venv/bin/fastapi dev", "orders"),
        ("python /venv/bin/flask db upgrade", "orders"),
        ("python /venv/bin/scrapy crawl prices", "orders"),
        ("python /venv/bin/rq worker high mail.out", "orders-worker"),
        ("python /venv/bin/dramatiq billing.tasks -p 2", "billing-worker"),
        ("python /venv/bin/dramatiq billing --queues high low", "billing-worker"),
        ("python /venv/bin/arq billing.worker.Settings", "billing-worker"),
        ("python /venv/bin/huey_consumer.py billing.huey", "billing-worker"),
        ("python /venv/bin/taskiq worker billing:broker", "billing-worker"),
        ("python /venv/bin/unknown-server --port 80 billing:app", "billing"),
        ("python /venv/bin/backupctl copy host:files", "backupctl"),
        ("python /venv/bin/billingctl serve", "billingctl"),
        ("python -c pass", ""),
        ("python", ""),
    ],
)
def test_name_is_application_of_command_line(command, name):
    assert name == guess_service_name(parse_command_line(shlex.split(command)), {}, Path("/srv/orders"))


def test_generic_directories_are_ignored():
    assert guess_service_name(parse_command_line(["python", "app.py"]), {}, Path("/app")) == "app"
    assert (
        guess_service_name(parse_command_line(["python", "-m", "uvicorn", "app.main:app"]), {}, Path("/usr/src/app"))
        == "app.main"
    )
    assert guess_service_name(parse_command_line(["python", "main.py"]), {}, Path.home()) == "main"


def test_name_is_guessed_in_a_deleted_directory(tmp_path, monkeypatch):
    with monkeypatch.context() as patch:
        patch.chdir(tmp_path)
        tmp_path.rmdir()
        name = guess_service_name(Program(module="app.main"), {}, working_directory())

    assert name == "app.main"


@pytest.mark.parametrize(("module", "name"), [("mlflow.server.fastapi_app", "mlflow"), ("shop", "shop")])
def test_child_that_runs_a_part_of_its_parent_has_the_same_name(module, name, monkeypatch):
    monkeypatch.setattr(sys, "orig_argv", ["python", "-m", "uvicorn", f"{module}:app"])
    monkeypatch.delenv("OTEL_SERVICE_NAME", raising=False)

    resource = build_resource(Settings.read({}), {"SPANHOUSE_OTEL_PARENT_SERVICE": "mlflow"})

    assert resource.attributes["service.name"] == name


def test_name_is_flask_app_variable():
    program = parse_command_line(["python", "/venv/bin/flask", "run"])

    assert guess_service_name(program, {"FLASK_APP": "billing.py"}, Path("/srv/orders")) == "billing"


def test_name_is_package_of_django_settings(tmp_path):
    manage = tmp_path / "manage.py"
    manage.write_text("os.environ.setdefault('DJANGO_SETTINGS_MODULE', 'bazaar.settings.production')\n")
    program = parse_command_line(["python", "manage.py", "runserver"])

    assert guess_service_name(program, {}, tmp_path) == "bazaar"
    assert guess_service_name(program, {"DJANGO_SETTINGS_MODULE": "fair.settings"}, tmp_path) == "fair"


@pytest.mark.slow
@given(st.lists(st.text("-mcXWAa.:=py/ ", max_size=8), max_size=6))
def test_any_command_line_is_accepted(arguments):
    assert isinstance(guess_service_name(parse_command_line(["python", *arguments]), {}, Path("/srv/orders")), str)


def test_version_is_that_of_distribution_with_same_name():
    assert find_version(Program(module="flask.app")).startswith("3.")
    assert find_version(Program(module="no_such_distribution")) == ""
    assert find_version(Program(path="flask.py")) == ""


@pytest.mark.filterwarnings("ignore:Implicit None:DeprecationWarning")  # of Python 3.12 to 3.14
def test_remains_of_removed_distribution_give_no_version(monkeypatch, tmp_path):
    (tmp_path / "shop-1.0.dist-info").mkdir()
    monkeypatch.syspath_prepend(tmp_path)

    assert not find_version(Program(module="shop"))
