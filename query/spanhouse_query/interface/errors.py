"""Exceptions in spans and log records, and the states that users give their groups."""

from spanhouse_query.errors.exceptions import GROUP_ID, read_groups
from spanhouse_query.errors.logged_exceptions import STACK_PATTERNS, logged_exceptions_sql
from spanhouse_query.errors.reasons import reason_columns, write_reason
from spanhouse_query.errors.repetitions import FRAME_PATTERNS, build_is_record_repeated, build_is_repeated
from spanhouse_query.errors.states import count_unmuted, read_states
from spanhouse_query.errors.type_names import name_types
