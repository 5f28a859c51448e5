<!-- Without this file, the embedded engine would load one from the working directory or the home directory. -->
<clickhouse>
    <!-- Each idle thread keeps its stack and its cache of free memory. The pool exists before any connection. -->
    <max_thread_pool_free_size>4</max_thread_pool_free_size>
    <merge_tree>
        <!-- By default, 100 damaged parts or 1 GiB stop the start. Spanhouse reports the parts that are set aside. -->
        <max_suspicious_broken_parts>1000000</max_suspicious_broken_parts>
        <max_suspicious_broken_parts_bytes>18446744073709551615</max_suspicious_broken_parts_bytes>
    </merge_tree>
</clickhouse>
