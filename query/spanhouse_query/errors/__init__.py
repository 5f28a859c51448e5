"""The exceptions of spans and log records, in groups that users can resolve or mute."""
