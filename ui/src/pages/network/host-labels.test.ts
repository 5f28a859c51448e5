import { expect, test, vi } from "vitest";

import type { Alert } from "../alerts/types";
import { expandQuery } from "../dashboards/variables";
import { HOST_RULES, hostId, hostLink, hostName, hostVariables, restrictToHost } from "./host-labels";

vi.mock("../../state/location", () => ({
  link: (path: string, parameters: Record<string, string>) => `${path}?${new URLSearchParams(parameters)}`,
}));

const alert = (name: string, labels: Alert["labels"]) => ({ group: HOST_RULES, name, labels }) as Alert;

test("a series without an instance has the host of its alert", () => {
  expect(hostId({ job: "shop", host_name: "web-1" })).toBe(
    hostId({ job: "shop", host_name: "web-1", instance: "web-1" }),
  );
});

test("a host with only an id is named after its service", () => {
  expect(hostName({ job: "shop", instance: "5f0c1c1e-8d7a-4c2b" })).toBe("Host of shop");
  expect(hostName({ job: "shop", instance: "5f0c1c1e-8d7a-4c2b", host_name: "web-1" })).toBe("web-1");
});

test("alerts about hosts lead to their agent or to their usage", () => {
  expect(hostLink(alert("HostCpuHigh", { job: "spanhouse-agent", instance: "7" }))).toBe("/network?node=7");
  expect(hostLink(alert("HostCpuHigh", { job: "shop", instance: "7" }))).toBe("/network?host=shop%2F7");
  expect(hostLink(alert("ScrapeTargetDown", { job: "shop", instance: "7" }))).toBeUndefined();
});

test("only the selectors of a query are restricted to a host", () => {
  const host = 'job=~"shop", instance=~"(?:web-1|)"';
  const query = 'sum by (system_device) (system_a{system_mode="node_b"}) / on (node_c) rate(node_d[3m])';

  expect(expandQuery(restrictToHost(query), hostVariables("shop/web-1"))).toBe(
    `sum by (system_device) (system_a{${host}, system_mode="node_b"}) / on (node_c) rate(node_d{${host}}[3m])`,
  );
});
