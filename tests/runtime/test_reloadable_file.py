import os

from spanhouse_runtime.reloadable_file import ReloadableFile


class TextFile(ReloadableFile):
    def _load(self):
        self.text = self._paths[0].read_text()


def test_truncated_file_is_loaded_only_if_it_stays_empty(tmp_path):
    path = tmp_path / "rules.yaml"
    path.write_text("rules")
    file = TextFile("rules", [path])
    path.write_text("")
    file.refresh()
    assert file.text == "rules"
    os.utime(path, (0, 0))
    file.refresh()
    assert file.text == ""
