<!-- Without this file, the embedded engine would load one from the working directory or the home directory. -->
<clickhouse/>
