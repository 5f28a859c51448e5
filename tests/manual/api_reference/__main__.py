"""Write the files from which the manual builds the API reference: `make api-reference`."""

import json
from pathlib import Path
from tempfile import TemporaryDirectory

from tests.manual.api_reference.document import DOCUMENT_FILE, EXAMPLES_FILE
from tests.manual.api_reference.examples import format_examples
from tests.manual.api_reference.recording import record

with TemporaryDirectory() as directory:
    document, examples = record(Path(directory))
for file, content in ((DOCUMENT_FILE, document), (EXAMPLES_FILE, format_examples(document, examples))):
    file.write_text(json.dumps(content, indent=1, ensure_ascii=False) + "\n", "utf-8")
