// The cluster's status, which is polled whichever view is open, and the history of its figures.

import { call } from "./api.js";
import { Rate, Series } from "./chart.js";
import { sum } from "./format.js";

const TIMEOUT_MS = 8000; // the node answers within about a second, or it hangs

/** The latest GetStatusResponse; null before the first. */
export let status = null;

export const traffic = { produced_records: new Rate(), produced_bytes: new Rate(), fetched_bytes: new Rate() };
export const totalLag = new Series();

export async function refreshStatus() {
  const request = { utc_offset_minutes: -new Date().getTimezoneOffset(), with_groups: true, with_traffic: true };
  status = await call("ClusterStatus/GetStatus", request, TIMEOUT_MS);
  const reporting = status.nodes.filter((node) => node.traffic);
  for (const [counter, rate] of Object.entries(traffic)) {
    rate.observe(reporting.map((node) => [node.node_id, node.traffic[counter]]));
  }
  totalLag.add(sum(status.groups, (group) => group.lag_records));
}
