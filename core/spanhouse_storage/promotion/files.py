"""The files in `promotion/` of the data directory. They connect the command with the process that moves the data.

The command writes `target.json`, and that process the others. Only their owner can read them.
"""

import json
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import Any, Literal

from spanhouse_runtime.durable_files import sync_directory, write_durably

from spanhouse_storage.config import ServerConfig
from spanhouse_storage.data_dir import DataDirectory
from spanhouse_storage.errors import StoreError
from spanhouse_storage.promotion.blocks import Block
from spanhouse_storage.promotion.plan import Plan, Step
from spanhouse_storage.promotion.tables import Key

type Phase = Literal["requested", "switching", "copying", "comparing", "done", "different"]


@dataclass(frozen=True, slots=True)
class Progress:
    """How far a move has come. error: why the last attempt failed. differences: those that the comparison found.

    steps, blocks: how many are done. after: the last key that was copied in the next step. rows: of `total_rows`.
    history_since: unix seconds from which on all is copied.
    """

    phase: Phase = "requested"
    error: str = ""
    steps: int = 0
    blocks: int = 0
    after: Key | None = None
    rows: int = 0
    total_rows: int = 0
    history_since: int = 0
    differences: list[str] = field(default_factory=list)

    @property
    def has_switched(self) -> bool:
        """Whether the target is the store of this data directory."""
        return self.phase not in ("requested", "switching")

    @property
    def has_ended(self) -> bool:
        return self.phase in ("done", "different")


class PromotionFiles:
    """Methods that read raise StoreError, and those that write OSError."""

    def __init__(self, data: DataDirectory) -> None:
        self.directory = data.promotion
        self._block = self.directory / "block"

    def read_target(self) -> ServerConfig | None:
        if (content := self._read("target.json")) is None:
            return None
        return ServerConfig(**content | {"ca_cert": content["ca_cert"] and Path(content["ca_cert"])})

    def write_target(self, target: ServerConfig) -> None:
        self.directory.mkdir(mode=0o700, exist_ok=True)
        sync_directory(self.directory.parent)
        self._write("target.json", asdict(target) | {"ca_cert": target.ca_cert and str(target.ca_cert.absolute())})

    def read_progress(self) -> Progress | None:
        """Return None if no process has begun the move."""
        content = self._read("progress.json")
        return content and Progress(**content)

    def write_progress(self, progress: Progress) -> None:
        self._write("progress.json", asdict(progress))

    def read_plan(self) -> Plan:
        if (content := self._read("plan.json")) is None:
            raise StoreError(f"{self.directory} lacks plan.json")
        return Plan(**content | {"steps": [Step(*step) for step in content["steps"]]})

    def write_plan(self, plan: Plan) -> None:
        self._write("plan.json", asdict(plan))

    def read_block(self, number: int) -> Block | None:
        """Return the block that was written last, if it has this number. Raises OSError."""
        if not self._block.exists():
            return None
        with self._block.open("rb") as file:
            header = json.loads(file.readline())
            if header.pop("number") != number:
                return None
            return Block(**header | {"parts": [file.read(size) for size in header["parts"]]})

    def write_block(self, number: int, block: Block) -> None:
        sizes = [len(part) for part in block.parts]
        header = {"number": number, "table": block.table, "parts": sizes, "last": block.last, "rows": block.rows}
        write_durably(self._block, [json.dumps(header).encode() + b"\n", *block.parts])

    def delete_block(self) -> None:
        self._block.unlink(missing_ok=True)

    def _read(self, name: str) -> Any:
        try:
            return json.loads((self.directory / name).read_bytes())
        except FileNotFoundError, NotADirectoryError:
            return None
        except (OSError, ValueError) as error:
            raise StoreError(f"cannot read {self.directory / name}: {error}") from error

    def _write(self, name: str, content: dict[str, Any]) -> None:
        write_durably(self.directory / name, [json.dumps(content).encode()])
