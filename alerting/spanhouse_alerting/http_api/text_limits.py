"""Lengths of the texts in definitions that the API stores.

They apply only to requests, so that files, and definitions that were stored without these limits, still load.
"""

from typing import Annotated

from pydantic import Field

MAX_RECEIVERS = 200

ShortText = Annotated[str, Field(max_length=1000)]
LongText = Annotated[str, Field(max_length=20_000)]
Labels = Annotated[dict[ShortText, ShortText], Field(max_length=100)]
Annotations = Annotated[dict[ShortText, LongText], Field(max_length=100)]
