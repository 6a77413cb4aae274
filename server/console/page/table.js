// Table: rows that can be filtered and sorted. Only one page of them is in the document, however many there are.

import { button, h, show } from "./dom.js";
import { count } from "./format.js";

const PAGE_ROWS = 50;
const collator = new Intl.Collator("en", { numeric: true });

export class Table {
  /** The rows of the current page. */
  visible = [];

  #options;
  #rows = null;
  #page = 0;
  #filter = "";
  #order = {};
  #body = h("div");

  /**
   * label:    what the rows are, "topics"
   * columns:  [{title, cell(row), number, wide, sort(row)}]; `number` aligns right, `sort` makes the column sortable,
   *           and a `wide` one has a line of its own on a narrow screen, where each row is a block
   * compact:  it fits a narrow screen as a table
   * pageRows: how many rows a page has
   * empty:    what to say when there is no row, or a function that says it
   * filterBy: row => text; adds a filter box
   * onBrowse: called when the user has brought other rows into view
   */
  constructor(options) {
    this.#options = { pageRows: PAGE_ROWS, ...options };
    const oninput = (event) => {
      this.#filter = event.target.value.trim().toLowerCase();
      this.#browse(0);
    };
    const prompt = `Filter ${options.label}`;
    const filter = h("input", { type: "search", placeholder: `${prompt} (press /)`, "aria-label": prompt, oninput });
    this.element = h("div", {}, options.filterBy && h("div", { class: "bar" }, filter), this.#body);
  }

  update(rows = this.#rows) {
    this.#rows = rows;
    if (!rows) return;
    const { label, columns, empty, compact, pageRows } = this.#options;
    const matching = this.#matchingRows();
    this.#page = Math.max(0, Math.min(this.#page, Math.ceil(matching.length / pageRows) - 1));
    this.visible = matching.slice(this.#page * pageRows, (this.#page + 1) * pageRows);
    const lines = this.visible.map((row) =>
      h(
        "tr",
        {},
        columns.map(({ title, number, wide, cell }) =>
          h("td", { class: number ? "number" : wide && "wide", "data-title": title }, cell(row)),
        ),
      ),
    );
    const why = rows.length ? `No ${label} match.` : typeof empty === "function" ? empty() : empty;
    const nothing = h("td", { class: "empty", colspan: columns.length }, why);
    show(
      this.#body,
      h(
        "div",
        { class: "card" },
        h(
          "table",
          { "aria-label": label, class: !compact && "stacks" },
          h(
            "thead",
            {},
            h(
              "tr",
              {},
              columns.map((column) => this.#heading(column)),
            ),
          ),
          h("tbody", {}, lines.length ? lines : h("tr", {}, nothing)),
        ),
      ),
      matching.length > pageRows && this.#pager(matching.length),
    );
  }

  #matchingRows() {
    const rows = this.#rows.filter(
      (row) => !this.#filter || this.#options.filterBy(row).toLowerCase().includes(this.#filter),
    );
    const { column, descending } = this.#order;
    if (!column) return rows;
    const compare = column.number ? (a, b) => a - b : collator.compare;
    return rows.sort((a, b) => compare(column.sort(a), column.sort(b)) * (descending ? -1 : 1));
  }

  #browse(page) {
    this.#page = page;
    this.update();
    this.#options.onBrowse?.();
  }

  #heading(column) {
    const isSorted = this.#order.column === column;
    const sort = () => {
      this.#order = { column, descending: isSorted ? !this.#order.descending : column.number };
      this.#browse(0);
    };
    const direction = this.#order.descending ? "descending" : "ascending";
    return h(
      "th",
      { class: column.number && "number", "aria-sort": isSorted && direction },
      column.sort ? button(column.title, sort) : column.title,
    );
  }

  #pager(total) {
    const first = this.#page * this.#options.pageRows;
    const end = first + this.visible.length;
    // aria-disabled, because a disabled button would lose the keyboard's focus.
    return h(
      "div",
      { class: "bar below" },
      h("span", { class: "muted grow" }, `${count(first + 1)} to ${count(end)} of ${count(total)}`),
      button("Previous", () => this.#browse(this.#page - 1), { "aria-disabled": first === 0 }),
      button("Next", () => this.#browse(this.#page + 1), { "aria-disabled": end === total }),
    );
  }
}
