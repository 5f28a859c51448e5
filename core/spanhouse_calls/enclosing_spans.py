"""INTERNAL and SERVER spans that name a database or a model, but only enclose the spans that call it.

    INTERNAL  Repo.load   db.system.name=postgresql
      CLIENT  SELECT      db.system.name=postgresql
      CLIENT  SELECT      db.system.name=postgresql

These are two calls. If the spans arrive together, the native module gives `Repo.load` no role as a calling span.
Otherwise it cannot know the children, so matching finds them and takes that role away. A correction does the same
some seconds later, also if other spans lie between them.
"""

import numpy as np
from numpy.typing import NDArray

from spanhouse_calls.distant_spans import Unmatched
from spanhouse_calls.groups import select_known
from spanhouse_calls.reading import SpanReader
from spanhouse_calls.spans import CallSpans, KeyIndex, Side, Trait, pair


async def find_enclosing(
    reader: SpanReader,
    callers: CallSpans,
    other_callers: CallSpans,
    callees: CallSpans,
    callee_keys: NDArray[np.uint64] | None,
) -> CallSpans:
    """Return the calling spans that leave their call to a child.

    callers, callees: the spans of the reader's part. other_callers: the calling spans of these from other minutes.
    callee_keys: sorted keys of the called spans in the minutes around the part, None if unknown.
    """
    within, outside = (spans[~spans.is_client] for spans in (callers, other_callers))
    children = [callees]
    if len(within):
        children.append(await reader.callees(Unmatched.callers(within), keys=select_known(within.key, callee_keys)))
    if len(outside):
        # Their other children are two calls away from the part: up to the parent, and down again.
        children.append(await reader.callees(Unmatched.callers(outside), levels=2))
    outer = CallSpans.joined([within, outside])
    if not len(outer):
        return outer
    inner = CallSpans.joined([spans[spans.has(Trait.DATABASE_OR_MODEL)] for spans in children])
    pairs = pair(inner, outer, KeyIndex(outer).find(inner.key), reader.lookback)
    is_child = pairs.is_near & (inner.side == Side.CALLEE) & (inner.service == pairs.caller.service)
    return pairs.caller[is_child & (inner.traits & pairs.caller.traits & Trait.DATABASE_OR_MODEL != 0)]
