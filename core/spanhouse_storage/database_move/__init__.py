"""Moving the data of a single server's database to a cluster of which that server is a member."""

from spanhouse_storage.database_move.move import move_database

__all__ = ["move_database"]
