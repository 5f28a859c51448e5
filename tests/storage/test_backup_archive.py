"""The JSON in a backup has limits for its size and its types."""

import json
from zipfile import ZIP_BZIP2, ZIP_DEFLATED, ZipFile

import pytest
from spanhouse_storage.backup import archive
from spanhouse_storage.backup.archive import BackupError, Manifest, open_archive, write_archive

MANIFEST = {"created_at": 1, "migrations": {}, "files": {}, "format": 1}


def read_backup(path, manifest=MANIFEST, settings=None, padding=0, compression=ZIP_DEFLATED):
    with ZipFile(path, "w", compression) as file:
        file.writestr("settings.json", json.dumps(settings or {}))
        file.writestr("spanhouse-manifest.json", json.dumps(manifest) + " " * padding)
    with open_archive(path) as backup:
        return backup.read_settings()


def test_compressed_backup_is_read(tmp_path):
    settings = {"alert_acts": [{"key": "a", "version": 2**64 - 1, "is_confirmed": True}]}

    assert read_backup(tmp_path / "backup.zip", settings=settings) == settings


@pytest.mark.parametrize(
    ("content", "reason"),
    [
        ({"padding": 2 << 20}, "spanhouse-manifest.json is larger than"),
        ({"settings": {"documents": [{"body": "x" * 2000}]}}, "settings.json is larger than 1,000 bytes"),
        ({"compression": ZIP_BZIP2}, "unsupported compression"),
        ({"manifest": MANIFEST | {"files": []}}, "files: Input should be"),
        ({"manifest": MANIFEST | {"migrations": {"1": 1}}}, "migrations.1: Input should be"),
        ({"manifest": MANIFEST | {"created_at": "today"}}, "created_at: Input should be"),
        ({"manifest": MANIFEST | {"created_at": 10**30}}, "created_at: Input should be less"),
        ({"manifest": [MANIFEST]}, "list indices"),
        ({"settings": {"documents": [["row"]]}}, "documents.0: Input should be"),
    ],
)
def test_invalid_json_is_a_damaged_backup(tmp_path, monkeypatch, content, reason):
    monkeypatch.setattr(archive, "_MAX_SETTINGS_BYTES", 1000)

    with pytest.raises(BackupError, match=f"is damaged.*{reason}"):
        read_backup(tmp_path / "backup.zip", **content)


def test_backup_that_cannot_be_read_back_replaces_nothing(tmp_path):
    path = tmp_path / "backup.zip"
    write_archive(path, Manifest(1, {}), {}, {}, print)
    earlier = path.read_bytes()
    (tmp_path / "file").write_bytes(b"first" * 100_000)

    def damage_the_new_file(sentence):
        if sentence.startswith("Checking"):
            with archive.partial_path(path).open("r+b") as file:
                file.seek(300_000)  # beyond what the reader has buffered
                file.write(b"other")

    with pytest.raises(BackupError, match="Bad CRC"):
        write_archive(
            path, Manifest(2, {}), {}, {"log/file": archive.Source(tmp_path / "file", 500_000)}, damage_the_new_file
        )

    assert path.read_bytes() == earlier
