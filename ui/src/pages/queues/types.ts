/** The generated types of the API for queues. */
import type { Backlog, Producer } from "../../api/schemas";

export type {
  Backlog,
  Consumer,
  Producer,
  Queue,
  QueueAnswer as QueueOverTime,
  QueuesAnswer as Queues,
} from "../../api/schemas";

/** A service, or another queue that messages come from or move to. */
export type Participant = Pick<Producer, "name" | "type">;
export type NoEstimate = NonNullable<Backlog["no_estimate"]>;
