<!-- Without this file, the embedded engine would load one from the working directory or the home directory. -->
<clickhouse>
    <merge_tree>
        <!-- By default, a damaged part of 1 GiB stops the start. Spanhouse reports the parts that are set aside. -->
        <max_suspicious_broken_parts_bytes>18446744073709551615</max_suspicious_broken_parts_bytes>
    </merge_tree>
</clickhouse>
