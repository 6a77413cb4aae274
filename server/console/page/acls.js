// The list of ACLs, and creating and deleting one.

import { badge, button, h, muted, prose, show } from "./dom.js";
import { input, onlyFor, openDialog, select } from "./form.js";
import { changeUnlessWarned } from "./preview.js";
import { Table } from "./table.js";

const CLUSTER_NAME = "kafka-cluster";
const ON_CONFIGS = ["DESCRIBE_CONFIGS", "ALTER_CONFIGS"];
/** What the form offers for each type of resource. */
const OPERATIONS = {
  TOPIC: ["READ", "WRITE", "DESCRIBE", "CREATE", "DELETE", "ALTER", ...ON_CONFIGS, "ALL"],
  GROUP: ["READ", "DESCRIBE", "DELETE", ...ON_CONFIGS, "ALL"],
  TRANSACTIONAL_ID: ["WRITE", "DESCRIBE", "ALL"],
  CLUSTER: ["DESCRIBE", "ALTER", "CREATE", ...ON_CONFIGS, "CLUSTER_ACTION", "IDEMPOTENT_WRITE", "ALL"],
};

/** DESCRIBE_CONFIGS as the command line spells it: describe-configs. */
const word = (name) => name.toLowerCase().replaceAll("_", "-");
const choicesOf = (names) => names.map((name) => [name, word(name)]);

function resourceOf({ resource_type, pattern_type, resource_name }) {
  if (resource_type === "CLUSTER") return "the cluster";
  const type = word(resource_type);
  if (pattern_type === "PREFIXED") return `every ${type} that begins with ${resource_name}`;
  return resource_name === "*" ? `every ${type}` : `${type} ${resource_name}`;
}

function sentenceOf(acl) {
  const from = acl.host === "*" ? "" : ` from ${acl.host}`;
  return `${word(acl.permission)} ${acl.principal} ${word(acl.operation)} on ${resourceOf(acl)}${from}`;
}

function createAcl() {
  const type = select("Resource", "resource_type", choicesOf(Object.keys(OPERATIONS)));
  const named = Object.keys(OPERATIONS).filter((name) => name !== "CLUSTER");
  const patterns = [
    ["LITERAL", "The whole name"],
    ["PREFIXED", "The beginning of names"],
  ];
  const operation = select("Operation", "operation", choicesOf(OPERATIONS.TOPIC));
  operation.control.required = true;
  type.addEventListener("change", () => {
    const chosen = operation.control.value;
    const choices = choicesOf(OPERATIONS[type.control.value]);
    operation.control.replaceChildren(...choices.map(([value, text]) => h("option", { value }, text)));
    operation.control.value = chosen; // none, if this type lacks it
  });
  openDialog({
    title: "Create an ACL",
    text: "A deny wins over every allow. A consumer needs read on its topics and on its group.",
    fields: [
      input("User", "user", {
        required: true,
        hint: "A user's name, a certificate's, * for everybody, or a provider's group: Group:oidc:NAME.",
      }),
      select("Permission", "permission", choicesOf(["ALLOW", "DENY"])),
      type,
      onlyFor(type, named, input("Name", "resource_name", { required: true, hint: "* stands for all." })),
      onlyFor(type, named, select("It is", "pattern_type", patterns)),
      operation,
      input("Host", "host", { required: true, value: "*", hint: "An IP address, a range such as 10.0.0.0/8, or *." }),
    ],
    action: "Create",
    async submit({ user, host, resource_name = CLUSTER_NAME, pattern_type = "LITERAL", ...rest }, signal) {
      const principal = /^(User|Group):/i.test(user.trim()) ? user.trim() : `User:${user.trim()}`;
      const acl = { principal, host: host.trim(), resource_name: resource_name.trim(), pattern_type, ...rest };
      return changeUnlessWarned(
        "Security/CreateAcls",
        { acls: [acl] },
        {
          signal,
          title: "Create an ACL",
          action: "Create anyway",
          worst: "The ACL may match nothing, or take rights away from you.",
          done: () => `Created the ACL: ${sentenceOf(acl)}.`,
        },
      );
    },
  });
}

function deleteAcl(acl) {
  openDialog({
    title: "Delete an ACL",
    text: sentenceOf(acl),
    action: "Delete",
    danger: true,
    submit: (_, signal) =>
      changeUnlessWarned(
        "Security/DeleteAcls",
        { filters: [acl] },
        {
          signal,
          title: "Delete an ACL",
          action: "Delete anyway",
          worst: "You may lose rights of your own.",
          done: ({ acls }) => (acls.length > 0 ? "Deleted the ACL." : "The ACL was deleted already."),
        },
      ),
  });
}

const needs = "Security/CreateAcls"; // deleting needs the same right

const deleteButton = (acl) =>
  button("Delete", () => deleteAcl(acl), { needs, class: "danger", "aria-label": `Delete: ${sentenceOf(acl)}` });

/** {element, createButton, update(ListAclsResponse)} */
export function aclSection() {
  const notes = h("div");
  const table = new Table({
    label: "ACLs",
    columns: [
      { title: "Principal", cell: (acl) => acl.principal, sort: (acl) => acl.principal },
      { title: "Permission", cell: ({ permission: p }) => badge(p === "ALLOW" ? "good" : "critical", word(p)) },
      { title: "Operation", cell: (acl) => word(acl.operation), sort: (acl) => acl.operation },
      { title: "From", cell: (acl) => (acl.host === "*" ? muted("any host") : acl.host) },
      { title: "On", wide: true, cell: resourceOf, sort: resourceOf },
      { title: "", number: true, cell: deleteButton },
    ],
    empty: "There are no ACLs.",
    filterBy: sentenceOf,
  });
  return {
    element: h("section", {}, h("h2", {}, "ACLs"), notes, table.element),
    createButton: button("Create ACL", createAcl, { needs }),
    update({ acls, enforced, warnings }) {
      const unenforced = enforced ? [] : ["This node does not enforce ACLs: its option security.acls is off."];
      show(
        notes,
        [...unenforced, ...warnings].map((text) => h("p", { class: "warning" }, prose(text))),
      );
      table.update(acls.sort((a, b) => a.principal.localeCompare(b.principal)));
    },
  };
}
