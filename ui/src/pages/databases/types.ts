/** The generated types of the API for databases and statements. */
import type { Caller } from "../../api/schemas";

export type {
  Caller,
  Database,
  DatabaseAnswer as DatabaseOverTime,
  Statement,
  StatementsAnswer as Statements,
} from "../../api/schemas";

export type DatabaseCalls = Omit<Caller, "service">;
