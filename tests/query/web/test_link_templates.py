import pytest
from starlette.testclient import TestClient

PATH = "/api/v1/link-templates"
SOURCE = {"name": "Source", "type": "frame", "url": "https://git.example/{revision}/{file}#L{line}"}


@pytest.fixture
def client(service, tenant):
    return TestClient(service.client.app, "http://localhost", client=("::1", 1), headers={"X-Scope-OrgID": tenant})


def test_templates_belong_to_a_tenant_and_are_not_overwritten_unseen(client, tenant):
    saved = client.put(PATH, json={"templates": [SOURCE, SOURCE | {"url": "vscode://file/{file}:{line}"}]}).json()

    assert saved["templates"][0].items() >= SOURCE.items()
    assert client.put(PATH, json={"templates": []}).status_code == 409
    assert client.get(PATH).json() == saved
    assert client.get(PATH, headers={"X-Scope-OrgID": f"{tenant}-2"}).json() == {"templates": [], "revision": 0}
    assert client.put(PATH, json=saved | {"templates": []}).json() == {"templates": [], "revision": 2}


@pytest.mark.parametrize(
    ("change", "reason"),
    [
        ({"url": "javascript://git.example/{file}"}, "must begin with"),
        ({"url": "{file}"}, "must begin with"),
        ({"url": "https://git.example{file}"}, "needs a host"),
        ({"url": "https:///{file}"}, "needs a host"),
        ({"url": "https://ada:secret@git.example/{file}"}, "credentials"),
        ({"url": "https://git.example/{file}#L{line"}, "write placeholders like"),
        ({"url": "https://git.example/${file}"}, "write placeholders like"),
        ({"url": "https://git.example/{path}"}, "needs {file}"),
        ({"attribute": "order.id"}, "has no attribute"),
        ({"type": "attribute"}, "needs its key"),
        ({"type": "attribute", "attribute": "order.id", "source_root": "/app"}, "only links for frames"),
    ],
)
def test_invalid_template_is_rejected(client, change, reason):
    response = client.put(PATH, json={"templates": [SOURCE | change]})

    assert response.status_code == 400
    assert reason in response.json()["detail"]
