"""The way from the write-ahead log into tables: its format, its conversion, and repeated inserts."""
