// One node: the options that it runs with.

import { call } from "./api.js";
import { badge, h, muted, prose, show, titleBar } from "./dom.js";
import { count, duration, size } from "./format.js";
import { Table } from "./table.js";

const isChanged = (option) => option.value !== option.default_value;

function valueCell({ key }, value) {
  if (value === "") return muted("none");
  const format = key.endsWith("_ms") ? duration : key.endsWith("_bytes") && size;
  return [h("code", {}, value), format && value >= 1000 && muted(` (${format(value)})`)];
}

export function nodeView(id) {
  const subtitle = h("span");
  const table = new Table({
    label: "options",
    columns: [
      {
        title: "Option",
        cell: ({ key, help }) => [h("code", {}, key), h("small", {}, prose(help))],
        sort: ({ key }) => key,
      },
      {
        title: "Value",
        wide: true,
        cell: (option) => [
          valueCell(option, option.value),
          isChanged(option) &&
            h("small", {}, badge("notice", "changed"), " from ", valueCell(option, option.default_value)),
        ],
      },
    ],
    filterBy: ({ key, value, help }) => `${key} ${value} ${help}`,
    pageRows: 200,
  });
  const howToChange = h(
    "p",
    { class: "muted" },
    h("code", {}, "jangada config set"),
    " changes some of them for all nodes at once; the others are in the node's configuration file.",
  );
  return {
    content: [titleBar(`Node ${id}`, subtitle), table.element, howToChange],
    async refresh() {
      if (!/^[1-9]\d{0,8}$/.test(id)) throw new Error("There is no such node; choose one under Nodes.");
      const { options } = await call("Admin/DescribeConfig", {}, { node: id });
      show(subtitle, `${count(options.filter(isChanged).length)} of ${count(options.length)} options are changed`);
      table.update(options.sort((a, b) => isChanged(b) - isChanged(a)));
    },
  };
}
