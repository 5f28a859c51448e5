"""The ClickHouse settings of all clients, on the embedded engine and on servers. See also `user_profile`."""

from spanhouse_storage.engine.interface import Settings

# With another value, answers are wrong or statements fail. The start fails if a server forbids one of these.
REQUIRED_SETTINGS: Settings = {
    "join_use_nulls": 0,
    "prefer_column_name_to_alias": 0,
    "aggregate_functions_null_for_empty": 0,
    "empty_result_for_aggregation_by_empty_set": 0,
    "enable_global_with_statement": 1,
    "enable_scopes_for_with_statement": 1,
    "enable_named_columns_in_function_tuple": 0,
    "cast_keep_nullable": 0,
    "use_variant_as_common_type": 1,
    "distributed_group_by_no_merge": 0,
    "apply_deleted_mask": 1,
    "limit": 0,
    "offset": 0,
    "use_query_cache": 0,
    # After a query with two filters, the cache can make other queries skip granules that match the first filter.
    "use_query_condition_cache": 0,
    # For some conditions with OR, it skips matching rows.
    "use_skip_indexes_for_disjunctions": 0,
}

# Spanhouse works without these, but slower, or with wrong answers in rare cases.
PREFERRED_SETTINGS: Settings = {
    # Otherwise an insert waits in a queue, or returns before its rows are stored.
    "async_insert": 0,
    # Statements can contain megabytes of matched calls.
    "max_query_size": 1 << 28,
    # Otherwise `toStartOfDay(hour) >= …` becomes a condition on `hour`, for which the primary key is not used.
    "optimize_time_filter_with_preimage": 0,
    # Spanhouse limits its answers itself, and the driver reads nearly 2,000 rows when it connects.
    "max_result_rows": 0,
    "max_result_bytes": 0,
}

# For servers, whose zone may not be UTC. They can forbid this beta setting, and their merges never see it. So SQL still
# names the zone wherever it derives hours or days.
UTC: Settings = {"session_timezone": "UTC"}

# For servers, whose `query_log` would keep the search texts of users beyond any deletion. They can forbid this too.
UNLOGGED: Settings = {"log_queries": 0}

# Each of these modes must be `throw`. Another one shortens a result silently when it reaches one of the limits.
OVERFLOW_MODES = {
    "read_overflow_mode": ("max_rows_to_read", "max_bytes_to_read"),
    "read_overflow_mode_leaf": ("max_rows_to_read_leaf", "max_bytes_to_read_leaf"),
    "group_by_overflow_mode": ("max_rows_to_group_by",),
    "sort_overflow_mode": ("max_rows_to_sort", "max_bytes_to_sort"),
    "result_overflow_mode": ("max_result_rows", "max_result_bytes"),
    "set_overflow_mode": ("max_rows_in_set", "max_bytes_in_set"),
    "join_overflow_mode": ("max_rows_in_join", "max_bytes_in_join"),
    "transfer_overflow_mode": ("max_rows_to_transfer", "max_bytes_to_transfer"),
    "distinct_overflow_mode": ("max_rows_in_distinct", "max_bytes_in_distinct"),
    "timeout_overflow_mode": ("max_execution_time",),
    "timeout_overflow_mode_leaf": ("max_execution_time_leaf",),
}

# The tests run with the engine's defaults for these, so clients undo what a profile has changed.
RESET_SETTINGS = (
    # The defaults of an older version, for hundreds of settings.
    "compatibility",
    # Names and syntax.
    *("allow_experimental_analyzer", "enable_analyzer", "enable_positional_arguments", "enable_order_by_all"),
    *("joined_subquery_requires_alias", "enforce_strict_identifier_format"),
    *("asterisk_include_alias_columns", "asterisk_include_materialized_columns", "asterisk_include_virtual_columns"),
    *("analyzer_compatibility_join_using_top_level_identifier", "analyzer_compatibility_prefer_alias_over_subcolumn"),
    *("analyzer_compatibility_apply_final_to_all_joined_tables", "single_join_prefer_left_table"),
    "analyzer_compatibility_multiple_joins_qualify_column_names",
    *("union_default_mode", "intersect_default_mode", "except_default_mode"),
    # The rows of a result.
    *("final", "extremes", "additional_result_filter", "select", "filter", "order", "sort", "page"),
    *("discard_query_data", "run_query_in_background", "inject_random_order_for_select_without_order_by"),
    *("join_algorithm", "join_default_strictness", "join_any_take_last_row", "any_join_distinct_right_table_keys"),
    *("group_by_use_nulls", "transform_null_in", "empty_result_for_aggregation_by_constant_keys_on_empty_set"),
    *("do_not_merge_across_partitions_select_final", "use_skip_indexes_if_final_exact_mode", "use_primary_key"),
    *("optimize_trivial_approximate_count_query", "optimize_skip_unused_shards", "skip_unavailable_shards"),
    *("allow_experimental_parallel_reading_from_replicas", "enable_parallel_replicas", "parallel_replicas_count"),
    # Rules that refuse a query for its plan.
    *("force_index_by_date", "force_primary_key", "force_data_skipping_indices", "force_data_skipping_indexes"),
    *("force_optimize_projection", "force_optimize_projection_name", "force_optimize_skip_unused_shards"),
    # The values and types of functions.
    *("count_distinct_implementation", "decimal_check_overflow"),
    *("short_circuit_function_evaluation", "least_greatest_legacy_null_behavior", "precise_float_parsing"),
    *("sql_compatible_division_for_integers", "allow_lossy_numeric_supertype", "enable_unaligned_array_join"),
    *("enable_extended_results_for_datetime_functions", "date_time_overflow_behavior"),
    *("cast_string_to_date_time_mode", "function_locate_has_mysql_compatible_argument_order"),
    *("splitby_max_substrings_includes_remaining_string", "count_matches_stop_at_empty_match"),
    *("allow_simdjson", "json_extract_named_tuples_as_objects", "validate_enum_literals_in_operators"),
    *("formatdatetime_parsedatetime_m_is_month_name", "formatdatetime_format_without_leading_zeros"),
    *("formatdatetime_f_prints_single_zero", "formatdatetime_f_prints_scale_number_of_digits"),
    # Formats.
    *("default_format", "format", "output_format", "compression", "framing_output_format"),
    *("date_time_output_format", "bool_true_representation", "bool_false_representation"),
    *("output_format_json_quote_64bit_integers", "output_format_json_quote_64bit_floats"),
    *("output_format_json_quote_denormals", "output_format_json_quote_decimals", "output_format_json_array_of_rows"),
    *("output_format_json_named_tuples_as_objects", "output_format_json_map_as_array_of_tuples"),
    *("output_format_json_skip_null_value_in_named_tuples", "output_format_json_validate_utf8"),
    *("output_format_decimal_trailing_zeros", "output_format_always_write_decimal_point_in_float_and_decimal"),
    *("output_format_trim_fixed_string", "low_cardinality_allow_in_native_format"),
    *("output_format_native_encode_types_in_binary_format", "input_format_native_decode_types_in_binary_format"),
    *("output_format_protobuf_nullables_with_google_wrappers", "input_format_protobuf_flatten_google_wrappers"),
    *("http_write_exception_in_output_format", "describe_compact_output", "describe_include_subcolumns"),
    "describe_include_virtual_columns",
    # Inserts.
    *("wait_for_async_insert", "insert_deduplicate", "deduplicate_insert", "deduplicate_insert_select"),
    *("insert_deduplication_token", "materialized_views_ignore_errors", "parallel_view_processing"),
    *("input_format_allow_errors_num", "input_format_allow_errors_ratio", "input_format_null_as_default"),
    *("input_format_defaults_for_omitted_fields", "input_format_native_allow_types_conversion"),
    *("input_format_skip_unknown_fields", "insert_null_as_default", "implicit_transaction"),
    "max_partitions_per_insert_block",
    # Changes of tables.
    *("data_type_default_nullable", "flatten_nested", "create_if_not_exists", "force_primary_key_reverse_order"),
    *("alter_sync", "lightweight_deletes_sync", "lightweight_delete_mode", "alter_update_mode", "apply_patch_parts"),
    *("materialize_ttl_after_modify", "optimize_throw_if_noop", "ignore_drop_queries_probability"),
    "default_normal_view_sql_security",
)

# The greatest use of a resource, for which 0 means no limit. A client asks for no more than a server allows its user.
LIMITS = frozenset(
    {
        *("max_execution_time", "max_memory_usage", "max_rows_to_read", "max_threads", "max_insert_threads"),
        *("max_result_rows", "max_result_bytes", "max_query_size", "max_bytes_in_join"),
    }
)
SPILL_THRESHOLDS = ("max_bytes_before_external_group_by", "max_bytes_before_external_sort")
# These only make a statement cheaper. It gets the nearest value that a server allows.
HINTS = frozenset(
    {
        *SPILL_THRESHOLDS,
        *("max_bytes_ratio_before_external_sort", "prefer_external_sort_block_bytes", "max_block_size"),
        *("preferred_block_size_bytes", "output_format_parallel_formatting", "local_filesystem_read_method"),
        *("load_marks_asynchronously", "merge_tree_use_prefixes_deserialization_thread_pool"),
        *("enable_multiple_prewhere_read_steps", "optimize_functions_to_subcolumns", "grace_hash_join_initial_buckets"),
        *("query_plan_merge_expressions", "optimize_and_compare_chain", "optimize_on_insert"),
        *("exclude_materialize_skip_indexes_on_insert", "query_plan_filter_push_down"),
    }
)

# These let a statement stop at a number of groups. If a server restricts either, the statement reads all groups.
GROUP_LIMIT = frozenset({"max_rows_to_group_by", "group_by_overflow_mode"})

# Examples of what single statements set. The start tries them, so that a forbidden one is not found by a user.
STATEMENT_SETTINGS: Settings = {
    "log_comment": "spanhouse",
    "additional_table_filters": "{'spans_v2': '1'}",
    "enable_named_columns_in_function_tuple": 1,
    "mutations_sync": 1,
    "output_format_json_map_as_array_of_tuples": 1,
    "output_format_json_named_tuples_as_objects": 0,
    "output_format_json_quote_64bit_integers": 0,
    "output_format_json_validate_utf8": 1,
}
COLLECTOR_STATEMENT_SETTINGS: Settings = {"insert_deduplication_token": "spanhouse"}

# For the pools of components. Their statements take effect before they return.
OWN_POOL_SETTINGS: Settings = {"mutations_sync": 1}

# For clients that insert segments. Do not change them: deduplication compares inserts block by block (docs/adr/0001),
# so a repeated insert must create the same blocks, and a segment must always be a single block.
LOAD_SETTINGS: Settings = {
    "async_insert": 0,
    "insert_deduplicate": 1,
    "deduplicate_blocks_in_dependent_materialized_views": 1,
    # Blocks have few rows with equal keys, which are left to merges.
    "optimize_on_insert": 0,
    # Merges create these indexes. Until then, searches read the new parts completely.
    "exclude_materialize_skip_indexes_on_insert": "attribute_keys,attribute_values,trace_ids,words",
    "max_insert_block_size": 1_048_576,
    "min_insert_block_size_rows": 1_048_576,
    "min_insert_block_size_bytes": 1 << 30,
    # An import can have data of every day within the retention.
    "max_partitions_per_insert_block": 0,
    "max_insert_threads": 1,
    "max_threads": 1,
}
# The index `attribute_values` adds 0.14 µs to the insert of a span, and halves the cost of a search without a match.
SPAN_LOAD_SETTINGS: Settings = {"exclude_materialize_skip_indexes_on_insert": "attribute_keys"}

EMBEDDED_SETTINGS: Settings = {
    # By default, a query gets a second thread only if the engine has 2 GiB of free memory. It has less here.
    "max_threads_min_free_memory_per_thread": 0,
    # The compiler costs CPU time and memory, and large queries are as fast without it.
    "compile_expressions": 0,
    "compile_aggregate_expressions": 0,
    "compile_sort_description": 0,
}
MEMORY_SAVING_SETTINGS: Settings = {"max_block_size": 8192}


def workarounds(version: tuple[int, ...]) -> Settings:
    """Return the settings that avoid the faults of an older server."""
    settings: dict[str, str | int] = {}
    if version < (26, 9):
        # 26.3 crashes when it sorts the result of an `arrayJoin` with lazily replicated columns, as the rollup of
        # edges does.
        settings["enable_lazy_columns_replication"] = 0
    if version < (26, 3):
        # 26.1 ignores the deduplication token of an INSERT SELECT, so two processes could both acquire a lease.
        settings["deduplicate_insert_select"] = "enable_even_for_bad_queries"
    return settings
