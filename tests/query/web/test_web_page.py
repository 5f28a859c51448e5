from __future__ import annotations

import pytest
from spanhouse_query.web.web_page import PAGE_PATHS, web_page_routes
from starlette.applications import Starlette
from starlette.testclient import TestClient


@pytest.fixture
def build_directory(tmp_path):
    (tmp_path / "assets").mkdir()
    (tmp_path / "index.html").write_text("<!doctype html><title>page</title>")
    (tmp_path / "icon.svg").write_text("<svg/>")
    (tmp_path / "assets/index-abc.js").write_text("1")
    return tmp_path


def test_all_page_paths_return_the_document(build_directory):
    client = TestClient(Starlette(routes=web_page_routes(build_directory)))
    paths = [path.replace("{service:path}", "team/web").replace("{trace_id}", "ab12") for path in PAGE_PATHS]

    responses = [client.get(path) for path in paths]

    assert {response.text for response in responses} == {"<!doctype html><title>page</title>"}
    assert all("default-src 'none'" in response.headers["Content-Security-Policy"] for response in responses)


def test_assets_are_cached_for_ever(build_directory):
    client = TestClient(Starlette(routes=web_page_routes(build_directory)))

    assert "immutable" in client.get("/assets/index-abc.js").headers["Cache-Control"]
    assert client.get("/").headers["Cache-Control"] == "no-cache"
    assert client.get("/icon.svg").headers["Content-Type"] == "image/svg+xml"


def test_assets_are_compressed_for_clients_that_accept_it(build_directory):
    client = TestClient(Starlette(routes=web_page_routes(build_directory)))

    compressed, plain = (
        client.get("/assets/index-abc.js", headers={"Accept-Encoding": name}) for name in ("gzip", "identity")
    )

    assert (compressed.text, compressed.headers["Content-Encoding"]) == ("1", "gzip")
    assert (plain.text, plain.headers.get("Content-Encoding")) == ("1", None)
    assert client.get("/assets/other.js").status_code == 404


def test_manual_serves_only_the_files_of_its_directory(build_directory):
    (build_directory / "manual/docs").mkdir(parents=True)
    (build_directory / "manual/docs/README.html").write_text("index of the manual")
    client = TestClient(Starlette(routes=web_page_routes(build_directory)))

    response = client.get("/manual")

    assert response.text == "index of the manual"
    assert "default-src 'none'" in response.headers["Content-Security-Policy"]
    for path in ("/manual/", "/manual/docs", "/manual/docs/", "/manual/docs/README.html/"):
        assert client.get(path).url == response.url
    for path in ("missing.html", "docs/%2e", "%2e%2e/index.html", build_directory / "index.html", "%00"):
        assert client.get(f"/manual/{path}").status_code == 404


def test_manual_can_be_installed_as_symbolic_links(build_directory):
    (build_directory / "cached.html").write_text("page of the manual")
    (build_directory / "manual").mkdir()
    (build_directory / "manual/page.html").symlink_to(build_directory / "cached.html")
    client = TestClient(Starlette(routes=web_page_routes(build_directory)))

    assert client.get("/manual/page.html").text == "page of the manual"
