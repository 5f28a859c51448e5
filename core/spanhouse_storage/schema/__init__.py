"""The schema of this version of Spanhouse: its tables and views, and the protobuf messages that queries write."""
