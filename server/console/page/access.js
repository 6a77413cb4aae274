// The Access view: the cluster's users, and its ACLs.

import { aclSection } from "./acls.js";
import { call } from "./api.js";
import { fromText, toBase64 } from "./bytes.js";
import { button, h, muted, titleBar } from "./dom.js";
import { input, openDialog } from "./form.js";
import { count, plural } from "./format.js";
import { changeUnlessWarned } from "./preview.js";
import { Table } from "./table.js";

const passwordFields = () =>
  [
    ["Password", "password"],
    ["Password again", "again"],
  ].map(([label, name]) => input(label, name, { type: "password", required: true, autocomplete: "new-password" }));

function newPassword({ password, again }) {
  if (password !== again) throw new Error("The two passwords differ; type them again.");
  return { password: toBase64(fromText(password)) };
}

function createUser() {
  openDialog({
    title: "Create a user",
    fields: [input("Name", "name", { required: true, hint: 'Without "User:".' }), passwordFields()],
    action: "Create",
    async submit(values) {
      const name = values.name.trim();
      await call("Security/CreateUser", { name, password: newPassword(values) });
      return `Created user ${name}.`;
    },
  });
}

function setPassword({ name }) {
  openDialog({
    title: `Set the password of ${name}`,
    text: "Clients that use the old one are refused from then on.",
    fields: passwordFields(),
    action: "Set",
    async submit(values) {
      await call("Security/SetPassword", { name, password: newPassword(values) });
      return `Set the password of ${name}.`;
    },
  });
}

function deleteUser({ name, acls }) {
  openDialog({
    title: `Delete user ${name}`,
    text: ["Its clients are refused from then on.", acls > 0 && ` The ${plural(acls, "ACL")} for it will stay.`],
    action: "Delete",
    danger: true,
    submit: (_, signal) =>
      changeUnlessWarned(
        "Security/DeleteUser",
        { name },
        {
          signal,
          title: `Delete user ${name}`,
          action: "Delete anyway",
          worst: "If you are signed in as this user, you lose all access.",
          done: () => `Deleted user ${name}.`,
        },
      ),
  });
}

const mechanismOf = ({ mechanism }) => mechanism.replace("_MECHANISM", "").replaceAll("_", "-");

const needs = "Security/CreateUser"; // all changes of users need the same right

const actionsFor = (user) => [
  button("Set password", () => setPassword(user), { needs, "aria-label": `Set the password of ${user.name}` }),
  " ",
  button("Delete", () => deleteUser(user), { needs, class: "danger", "aria-label": `Delete user ${user.name}` }),
];

export function accessView() {
  const acls = aclSection();
  const users = new Table({
    label: "users",
    columns: [
      { title: "User", cell: (user) => user.name, sort: (user) => user.name },
      { title: "Mechanisms", wide: true, cell: (user) => muted(user.credentials.map(mechanismOf).join(", ")) },
      { title: "ACLs", number: true, cell: (user) => count(user.acls), sort: (user) => user.acls },
      { title: "", number: true, cell: actionsFor },
    ],
    empty: "There are no users with passwords. Clients with certificates need none.",
    filterBy: (user) => user.name,
  });
  const lists = h("div", { hidden: true }, h("h2", {}, "Users"), users.element, acls.element);
  return {
    content: [titleBar("Users and ACLs", "", button("Create user", createUser, { needs }), acls.createButton), lists],
    async refresh() {
      const [listed, rules] = await Promise.all([call("Security/ListUsers"), call("Security/ListAcls")]);
      const counts = new Map();
      for (const { principal } of rules.acls) counts.set(principal, (counts.get(principal) ?? 0) + 1);
      users.update(listed.users.map((user) => ({ ...user, acls: counts.get(`User:${user.name}`) ?? 0 })));
      acls.update(rules);
      lists.hidden = false;
    },
  };
}
