<!-- For the embedded engine in a process with little memory. -->
<clickhouse>
    <!-- Otherwise the memory of Python counts too, or with cgroup version 1 that of another cgroup instead. -->
    <memory_worker_use_cgroup>0</memory_worker_use_cgroup>
    <memory_worker_purge_dirty_pages_threshold_ratio>0.05</memory_worker_purge_dirty_pages_threshold_ratio>
    <memory_worker_purge_total_memory_threshold_ratio>0.6</memory_worker_purge_total_memory_threshold_ratio>
    <background_pool_size>1</background_pool_size>
    <merge_tree>
        <!-- By default, 100 damaged parts or 1 GiB stop the start. Spanhouse reports the parts that are set aside. -->
        <max_suspicious_broken_parts>1000000</max_suspicious_broken_parts>
        <max_suspicious_broken_parts_bytes>18446744073709551615</max_suspicious_broken_parts_bytes>
        <!-- These halve the memory for a merge of spans. -->
        <merge_max_block_size>1024</merge_max_block_size>
        <merge_max_block_size_bytes>1048576</merge_max_block_size_bytes>
        <min_columns_to_activate_adaptive_write_buffer>1</min_columns_to_activate_adaptive_write_buffer>
        <!-- They must not exceed the pool. -->
        <number_of_free_entries_in_pool_to_execute_mutation>0</number_of_free_entries_in_pool_to_execute_mutation>
        <number_of_free_entries_in_pool_to_lower_max_size_of_merge>0</number_of_free_entries_in_pool_to_lower_max_size_of_merge>
        <number_of_free_entries_in_pool_to_execute_optimize_entire_partition>0</number_of_free_entries_in_pool_to_execute_optimize_entire_partition>
    </merge_tree>
</clickhouse>
