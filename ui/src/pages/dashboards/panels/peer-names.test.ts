import { expect, test } from "vitest";

import { peerLabel, peerNames } from "./peer-names";

const uuid = (digit: number) => `${digit}27cc493-f310-47de-96bd-71410b7dec09`;
const peer = (name: string, service: string, host: string | null) => ({ name, services: [service], location: { host } });

test("peers are named by host or service, not by UUID", () => {
  const peers = [
    peer(uuid(1), "cart", "web-1"),
    peer(uuid(2), "cart", "web-2"),
    peer(uuid(3), "mail", "web-2"),
    peer(uuid(4), "batch", null),
    peer("worker-7", "batch", null),
  ];
  const labels = peers.map((each) => peerLabel(peerNames(each, peers), 22));
  expect(labels).toEqual(["web-1", "web-2 · cart", "web-2 · mail", "batch", "worker-7"]);
});

test("long names keep both ends", () => {
  expect(peerLabel(["production-web-17", "cart"], 22)).toBe("produ…eb-17 · cart");
});
