"""Entry point of `python -m spanhouse_agent`."""

from spanhouse_agent.command.main import main

raise SystemExit(main())
