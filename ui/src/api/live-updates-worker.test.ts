import { afterEach, expect, test, vi } from "vitest";

class FakeEventSource extends EventTarget {
  static readonly CLOSED = 2;
  static readonly instances: FakeEventSource[] = [];
  readyState = 0;

  constructor() {
    super();
    FakeEventSource.instances.push(this);
  }

  fail(readyState: number): void {
    this.readyState = readyState;
    this.dispatchEvent(new Event("error"));
  }
}

afterEach(() => void vi.useRealTimers());

test("a closed stream is reopened after a pause, an interrupted one is left to the browser", async () => {
  vi.useFakeTimers();
  vi.stubGlobal("EventSource", FakeEventSource);
  await import("./live-updates-worker");

  FakeEventSource.instances[0]?.fail(0);
  await vi.advanceTimersByTimeAsync(60_000);
  expect(FakeEventSource.instances).toHaveLength(1);

  FakeEventSource.instances[0]?.fail(FakeEventSource.CLOSED);
  expect(FakeEventSource.instances).toHaveLength(1);
  await vi.advanceTimersByTimeAsync(5000);
  expect(FakeEventSource.instances).toHaveLength(2);
});
