"""Build hook for hatchling that builds the web UI and the manual with npm."""

import shutil
import subprocess
from pathlib import Path
from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface


class WebBuildHook(BuildHookInterface[Any]):
    def dependencies(self) -> list[str]:
        """Fail without npm. Installers call this first, before they download the dependencies."""
        if self._has_sources() and not shutil.which("npm"):
            self.app.abort(
                "Spanhouse needs Node.js 26, but 'npm' is missing. Get it from https://nodejs.org/en/download"
            )
        return []

    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        if self._has_sources():
            for command in (["npm", "ci", "--omit=dev", "--engine-strict"], ["npm", "run", "build"]):
                subprocess.run(command, cwd=Path(self.root, "ui"), check=True)

    def _has_sources(self) -> bool:
        """Return False in a source distribution, which contains the built files instead."""
        return Path(self.root, "ui/package.json").exists()
