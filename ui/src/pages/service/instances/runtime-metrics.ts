/** The metrics of runtimes and their libraries, under current and older names. */

export interface RuntimeMeasure {
  title: string;
  /** The chart shows the first of these that the service sends. */
  names: readonly string[];
  /** By default the series of an instance are added. `max` takes the highest, `rate` the increase per second. */
  reading?: "max" | "rate";
}

/** The filters for metrics of which only some series count. */
export const SERIES_FILTERS: Readonly<Record<string, string>> = {
  "process.runtime.cpython.memory": 'point."type" = "rss"',
  "jvm.memory.used": 'point."jvm.memory.type" = "heap" or point."area" = "heap"',
  "process.runtime.jvm.memory.usage": 'point."type" = "heap"',
  "db.client.connection.count": 'point."db.client.connection.state" = "used" or point."state" = "used"',
  "db.client.connections.usage": 'point."state" = "used"',
  "db.sql.connection.open": 'point."status" = "inuse"',
  "cache.gets": 'point."result" = "miss"',
};

/** The units of metrics that are sent with a wrong one, or none. */
export const UNITS: Readonly<Record<string, string>> = {
  "process.runtime.go.gc.pause_total_ns": "ns",
  "process.runtime.cpython.gc_count": "",
  "process.runtime.dotnet.gc.objects.size": "By",
  "jvm.memory.used": "By",
};

const measure = (title: string, ...names: string[]): RuntimeMeasure => ({ title, names });
const peak = (title: string, ...names: string[]): RuntimeMeasure => ({ title, names, reading: "max" });
const rate = (title: string, ...names: string[]): RuntimeMeasure => ({ title, names, reading: "rate" });

export const TOPICS: Readonly<Record<string, readonly RuntimeMeasure[]>> = {
  CPU: [
    rate("CPU time", "process.cpu.time", "jvm.cpu.time", "dotnet.process.cpu.time", "process.runtime.cpython.cpu_time"),
    peak("CPU utilization", "process.runtime.jvm.cpu.utilization"),
  ],
  memory: [
    measure(
      "Memory",
      "process.memory.usage",
      "dotnet.process.memory.working_set",
      "go.memory.used",
      "process.runtime.cpython.memory",
    ),
    measure(
      "Heap",
      "jvm.memory.used",
      "v8js.memory.heap.used",
      "dotnet.gc.last_collection.heap.size",
      "process.runtime.jvm.memory.usage",
      "process.runtime.go.mem.heap_alloc",
      "process.runtime.dotnet.gc.objects.size",
    ),
  ],
  "garbage collection": [
    rate(
      "Garbage collection time",
      "jvm.gc.duration",
      "v8js.gc.duration",
      "dotnet.gc.pause.time",
      "process.runtime.jvm.gc.duration",
      "process.runtime.go.gc.pause_total_ns",
      "process.runtime.dotnet.gc.duration",
    ),
    rate(
      "Garbage collections",
      "cpython.gc.collections",
      "dotnet.gc.collections",
      "process.runtime.go.gc.count",
      "process.runtime.dotnet.gc.collections.count",
    ),
    rate("Allocations", "go.memory.allocated", "dotnet.gc.heap.total_allocated"),
    measure("Objects since garbage collection", "process.runtime.cpython.gc_count"),
  ],
  threads: [
    measure(
      "Threads",
      "jvm.thread.count",
      "process.thread.count",
      "dotnet.thread_pool.thread.count",
      "process.runtime.jvm.threads.count",
      "process.runtime.dotnet.thread_pool.threads.count",
      "process.runtime.cpython.thread_count",
    ),
    measure("Thread pool queue", "dotnet.thread_pool.queue.length", "process.runtime.dotnet.thread_pool.queue.length"),
    measure("Goroutines", "go.goroutine.count", "process.runtime.go.goroutines"),
    peak("Event loop delay (p99)", "nodejs.eventloop.delay.p99"),
    peak("Event loop utilization", "nodejs.eventloop.utilization"),
  ],
  "connection pools": [
    measure(
      "Connections in use",
      "db.client.connection.count",
      "db.client.connections.usage",
      "db.sql.connection.open",
    ),
    measure(
      "Waiting for a connection",
      "db.client.connection.pending_requests",
      "db.client.connections.pending_requests",
    ),
    rate(
      "Connection wait time",
      "db.client.connection.wait_time",
      "db.client.connections.wait_time",
      "db.sql.connection.wait_duration",
    ),
  ],
  caches: [rate("Cache misses", "cache.gets"), measure("Cache entries", "cache.size")],
};
