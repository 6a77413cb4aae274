// Who is signed in: the principal and its groups, as ACLs name them.

import { call } from "./api.js";
import { h, show, titleBar } from "./dom.js";
import { Table } from "./table.js";

export function meView() {
  const principal = h("code", { id: "principal" });
  const table = new Table({
    label: "groups",
    columns: [{ title: "Group", cell: (name) => h("code", {}, name), sort: (name) => name }],
    empty: "It has no groups. They come from the claim of a token that the option oidc.groups_claim names.",
    filterBy: (name) => name,
    compact: true,
  });
  return {
    content: [titleBar("Signed in as", principal), h("h2", {}, "Groups"), table.element],
    async refresh() {
      const me = await call("Auth/WhoAmI");
      show(principal, me.principal);
      table.update(me.groups.sort());
    },
  };
}
