/* A long list of which only the rows in sight are drawn. */
import {h} from "./view.js";
import {draw} from "./state.js";

const BEYOND = 5; /* rows above and below what is in sight */

/** @type {Map<string, number>} */
const heights = new Map(); /* of a row, as it was measured last */

let listens = false;

/** What is in sight is drawn again when that is something else. */
export function drawOnScroll() {
    if (listens)
        return;
    listens = true;
    addEventListener("scroll", draw, {passive: true});
    addEventListener("resize", () => {
        heights.clear();
        draw();
    });
}

const AT_ONCE = 16; /* in one picture: more would keep the browser from scrolling meanwhile */

/** @type {Map<string, Set<string>>} */
const pieces = new Map(); /* what was drawn last, by the element that it is in */

/**
 * Of many things that are in sight those to be drawn now: the ones that are there already, and a few more. The rest follows in the next pictures.
 * @template T
 * @param {string} id of the element that they are in
 * @param {T[]} items
 * @param {(item: T) => string} key
 */
export function inPieces(id, items, key) {
    const there = document.getElementById(id) && pieces.get(id) || new Set();
    let left = AT_ONCE;
    const now = items.filter((item) => there.has(key(item)) || left-- > 0);
    pieces.set(id, new Set(now.map(key)));
    if (now.length < items.length)
        draw();
    return now;
}

/**
 * A table. All rows have one height, which the style sheet sets.
 * @template T
 * @param {{
 *     id: string, label: string, items: T[],
 *     columns: Array<{name: string, kind?: string, cell: (item: T) => import("./view.js").Child}>,
 *     key: (item: T) => string,
 * }} what `kind` is the class of a column's cells
 */
export function table({id, label, items, columns, key}) {
    drawOnScroll();
    const element = document.getElementById(id);
    const height = heights.get(id) || 48;
    const body = element?.querySelector("tbody");
    const top = body ? body.getBoundingClientRect().top : 0;
    const first = Math.max(0, Math.min(items.length, Math.floor(-top / height)) - BEYOND);
    const last = Math.min(items.length, Math.ceil((innerHeight - top) / height) + BEYOND, element ? Infinity : first + AT_ONCE);
    if (!element)
        draw();
    const rows = items.slice(first, Math.max(last, first)).map((item, i) =>
        h("tr", {key: key(item), class: "row", "aria-rowindex": first + i + 2}, columns.map((c, at) =>
            h(at === 0 ? "th" : "td", {class: c.kind, scope: at === 0 ? "row" : undefined}, c.cell(item)))));
    return h("table", {
        id, class: "rows", "aria-label": label, "aria-rowcount": items.length + 1, key: id,
        made: (/** @type {HTMLElement} */ made) => {
            const row = heights.has(id) ? null : made.querySelector("tr.row"); /* measuring has the whole page laid out */
            if (row) {
                heights.set(id, row.getBoundingClientRect().height);
                draw();
            }
        },
    },
    h("thead", null, h("tr", {"aria-rowindex": 1}, columns.map((c) => h("th", {class: c.kind, scope: "col"}, c.name)))),
    h("tbody", null,
        h("tr", {key: "above", class: "gap", "aria-hidden": "true"}, h("td", {style: {height: `${first * height}px`}})),
        rows,
        h("tr", {key: "below", class: "gap", "aria-hidden": "true"},
            h("td", {style: {height: `${(items.length - first - rows.length) * height}px`}}))));
}
