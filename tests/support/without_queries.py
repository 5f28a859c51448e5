"""The command `spanhouse` with a server that parses requests and builds their SQL, but only looks up names."""

from spanhouse_access import passwords
from spanhouse_cli.main import main
from spanhouse_query.documents import Documents
from spanhouse_query.store_access.reader import Reader
from spanhouse_server.maintenance.maintenance import Maintenance
from spanhouse_storage import QueryTooLarge

read_rows = Reader._rows


async def refuse(*arguments, **options):
    raise QueryTooLarge("this server runs no queries")


async def read_only_names(reader, sql, parameters, *arguments):
    if parameters.keys() - {"tenant", "metric", "limit"}:
        await refuse()
    return await read_rows(reader, sql, parameters, *arguments)


if __name__ == "__main__":
    Reader._rows = read_only_names
    Reader.raw = Maintenance.run = Maintenance.run_for_owner = refuse
    Documents.create = Documents.latest = refuse
    passwords._COST = (2, 1, 1)
    main()
