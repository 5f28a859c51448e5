"""The command `spanhouse` with a server that keeps only pinned traces, so that its answers do not change with time."""

from spanhouse_cli.main import main
from spanhouse_server.important_traces import ArchiverJob

if __name__ == "__main__":
    ArchiverJob.is_due = lambda self: False
    main()
