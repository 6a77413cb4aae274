// The cluster's status, which is polled whichever view is open, and the history of its figures.

import { call } from "./api.js";
import { Rate, Series } from "./chart.js";
import { sum } from "./format.js";

const TIMEOUT_MS = 8000; // the node answers within about a second, or it hangs

/** The latest GetStatusResponse; null before the first, and while the user may not have it. */
export let status = null;

export const traffic = { produced_records: new Rate(), produced_bytes: new Rate(), fetched_bytes: new Rate() };
export const totalLag = new Series();

export function forgetStatus() {
  status = null;
  for (const series of [totalLag, ...Object.values(traffic)]) series.add(undefined);
}

export async function refreshStatus() {
  const request = { utc_offset_minutes: -new Date().getTimezoneOffset(), with_groups: true, with_traffic: true };
  status = await call("ClusterStatus/GetStatus", request, { timeoutMs: TIMEOUT_MS });
  const reporting = status.nodes.filter((node) => node.traffic);
  for (const [counter, rate] of Object.entries(traffic)) {
    rate.observe(reporting.map((node) => [node.node_id, node.traffic[counter]]));
  }
  const lag = sum(status.groups, (group) => group.lag_records);
  // A list without groups may also mean that none has been measured yet.
  const isKnown = lag > 0 || (isLagComplete() && status.groups.length > 0);
  // Without the groups of one coordinator, the chart would fall as if they had caught up.
  totalLag.add(isKnown && !status.groups_unmeasured ? lag : undefined);
}

/** Whether every group's coordinator has reported, and has heard from the leaders of all the group's partitions. */
export function isLagComplete() {
  return (
    !status.groups_unmeasured &&
    !status.more_groups &&
    status.partitions?.without_leader === 0 &&
    status.nodes.every((node) => node.reported || !node.up) &&
    status.groups.every((group) => group.complete)
  );
}
