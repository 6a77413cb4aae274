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
   * columns:  [{title, cell(row), number, sort(row)}]; `number` aligns right, `sort` makes the column sortable
   * empty:    what to say when there is no row
   * filterBy: row => text; adds a filter box
   * onBrowse: called when the user has brought other rows into view
   */
  constructor(options) {
    this.#options = options;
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
    const { label, columns, empty } = this.#options;
    const matching = this.#matchingRows();
    this.#page = Math.max(0, Math.min(this.#page, Math.ceil(matching.length / PAGE_ROWS) - 1));
    this.visible = matching.slice(this.#page * PAGE_ROWS, (this.#page + 1) * PAGE_ROWS);
    const lines = this.visible.map((row) =>
      h(
        "tr",
        {},
        columns.map((column) => h("td", { class: column.number && "number" }, column.cell(row))),
      ),
    );
    const nothing = h("td", { class: "empty", colspan: columns.length }, rows.length ? `No ${label} match.` : empty);
    show(
      this.#body,
      h(
        "div",
        { class: "card" },
        h(
          "table",
          { "aria-label": label },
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
      matching.length > PAGE_ROWS && this.#pager(matching.length),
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
    const first = this.#page * PAGE_ROWS;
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
