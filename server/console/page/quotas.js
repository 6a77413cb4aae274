// The Quotas view: how fast users and client ids may write and read, and who is being slowed down.

import { call } from "./api.js";
import { button, h, muted, prose, show, titleBar } from "./dom.js";
import { input, onlyFor, openDialog, select } from "./form.js";
import { UNKNOWN, size } from "./format.js";
import { status } from "./status.js";
import { Table } from "./table.js";
import { withoutUnit } from "./units.js";

const RATES = [
  ["Produce", "produce_bytes_per_second"],
  ["Fetch", "fetch_bytes_per_second"],
];
const NAMES = [
  ["User", "user"],
  ["Client id", "client_id"],
];

/** As the command line says it: "user alice with each client id". */
function whom(quota) {
  return NAMES.filter(([, key]) => quota[key] !== undefined)
    .map(([label, key]) => (quota[key] ? `${label.toLowerCase()} ${quota[key]}` : `each ${label.toLowerCase()}`))
    .join(" with ");
}

const entityOf = ({ user, client_id }) => ({ user, client_id });

const rateFields = (quota, hint) =>
  RATES.map(([label, key]) => input(`${label}, bytes a second`, key, { value: quota[key] ?? "", hint }));

/** An empty field gives `otherwise`. */
function ratesOf(values, otherwise) {
  const rates = {};
  for (const [label, key] of RATES) {
    const rate = withoutUnit(`${label.toLowerCase()}.bytes`, values[key].replace(/\/s\s*$/, ""));
    if (rate && !/^[1-9]\d*$/.test(rate)) throw new Error(`Give ${label} as bytes a second above 0, such as 5MB.`);
    rates[key] = rate || otherwise;
  }
  return rates;
}

function nameFields([label, key], chosen) {
  const kinds = [
    ["named", "This one"],
    ["default", "Each without a quota of its own"],
    ["absent", "Plays no role"],
  ];
  const kind = select(label, `${key}_kind`, kinds, chosen);
  return [kind, onlyFor(kind, ["named"], input(`${label}'s name`, key, { required: true }))];
}

function addQuota() {
  openDialog({
    title: "Set a quota",
    text: "It holds at each node, for Kafka and gRPC clients together.",
    fields: [nameFields(NAMES[0], "named"), nameFields(NAMES[1], "absent"), rateFields({}, "Such as 5MB.")],
    action: "Set",
    async submit(values) {
      const quota = ratesOf(values, undefined);
      if (!RATES.some(([, key]) => quota[key])) throw new Error("Give at least one of the two rates.");
      for (const [, key] of NAMES) quota[key] = { named: values[key], default: "" }[values[`${key}_kind`]];
      await call("Quotas/AlterQuotas", { changes: [quota] });
      return `Set the quota of ${whom(quota)}.`;
    },
  });
}

function changeQuota(quota) {
  openDialog({
    title: `Change the quota of ${whom(quota)}`,
    fields: rateFields(quota, "Such as 5MB; empty: no quota."),
    action: "Change",
    async submit(values) {
      await call("Quotas/AlterQuotas", { changes: [{ ...entityOf(quota), ...ratesOf(values, 0) }] });
      return `Changed the quota of ${whom(quota)}.`;
    },
  });
}

function deleteQuota(quota) {
  openDialog({
    title: `Delete the quota of ${whom(quota)}`,
    text: "Its clients come under the next quota that fits them, if there is one.",
    action: "Delete",
    danger: true,
    async submit() {
      const removed = Object.fromEntries(RATES.map(([, key]) => [key, 0]));
      await call("Quotas/AlterQuotas", { changes: [{ ...entityOf(quota), ...removed }] });
      return `Deleted the quota of ${whom(quota)}.`;
    },
  });
}

const needs = "Quotas/AlterQuotas";

const actionsFor = (quota) => [
  button("Change", () => changeQuota(quota), { needs, "aria-label": `Change the quota of ${whom(quota)}` }),
  " ",
  button("Delete", () => deleteQuota(quota), {
    needs,
    class: "danger",
    "aria-label": `Delete the quota of ${whom(quota)}`,
  }),
];

const COLUMNS = [
  ...NAMES.map(([title, key]) => ({
    title,
    cell: (quota) => (quota[key] === "" ? muted("default") : (quota[key] ?? UNKNOWN)),
    sort: (quota) => quota[key] ?? "",
  })),
  ...RATES.map(([title, key]) => ({
    title,
    number: true,
    cell: (quota) => (quota[key] ? `${size(Number(quota[key]))}/s` : UNKNOWN),
    sort: (quota) => Number(quota[key] ?? 0),
  })),
  { title: "", number: true, cell: actionsFor },
];

export function quotasView() {
  const throttled = h("div", { class: "warning" });
  const table = new Table({ label: "quotas", columns: COLUMNS, empty: "There are no quotas.", filterBy: whom });
  return {
    content: [
      titleBar("Quotas", "bytes a second at each node", button("Set quota", addQuota, { needs })),
      throttled,
      table.element,
    ],
    async refresh() {
      table.update((await call("Quotas/ListQuotas")).quotas);
    },
    onStatus() {
      const causes = status.causes.filter(({ kind }) => kind === "clients_throttled");
      show(throttled, ...causes.map(({ what, impact }) => h("p", {}, prose(`${what}: ${impact}`))));
    },
  };
}
