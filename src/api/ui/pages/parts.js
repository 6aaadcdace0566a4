/* What pages are made of. */
import {session} from "./state.js";
import {h} from "./view.js";
import {ago, clock} from "./words.js";

/** @typedef {import("./view.js").VNode} VNode */
/** @typedef {import("./view.js").Child} Child */

/** @type {Record<string, string>} */
const ICONS = {
    overview: "M4 13h6V4H4zM14 20h6v-9h-6zM4 20h6v-4H4zM14 8h6V4h-6z",
    services: "M4 5h16v5H4zM4 14h16v5H4zM7 7.5h.01M7 16.500h.01",
    stacks: "M12 3l9 5-9 5-9-5zM3 12l9 5 9-5M3 16l9 5 9-5",
    data: "M5 6a7 3 0 1 0 14 0A7 3 0 1 0 5 6v12a7 3 0 0 0 14 0V6M5 12a7 3 0 0 0 14 0",
    hosts: "M5 4h14v16H5zM9 8h6M9 12h6M12 16h.01",
    changes: "M12 7v5l3 2M12 3a9 9 0 1 0 9 9M21 4v4h-4",
    alerts: "M6 16v-5a6 6 0 0 1 12 0v5l2 2H4zM10 21h4",
    logs: "M5 6h14M5 10h10M5 14h14M5 18h7",
    graph: "M5 5h5v5H5zM14 14h5v5h-5zM10 7.500h3a3 3 0 0 1 3 3V14",
    keys: "M14 10a4 4 0 1 1-1.500-3.100M12 11l8 8M17 16l2-2",
    earnings: "M3 7h18v10H3zM12 10a2 2 0 1 1 0 4 2 2 0 0 1 0-4M6.500 12h.01M17.500 12h.01",
    messages: "M4 5h16v11H10l-4 4v-4H4zM8 9h8M8 12h5",
    settings: "M4 7h10M18 7h2M4 17h2M10 17h10M14 4.500v5M6 14.500v5",
    manual: "M12 6v14M12 6C10 4.500 7 4 4 4v14c3 0 6 .500 8 2c2-1.500 5-2 8-2V4c-3 0-6 .500-8 2",
    good: "M5 12.500l4.500 4.500L19 7.500",
    bad: "M12 7v6M12 17h.01M12 3l9.500 17h-19z",
    wait: "M12 7v5l3 2M12 3a9 9 0 1 1 0 18 9 9 0 0 1 0-18",
    off: "M7 12h10M12 3a9 9 0 1 1 0 18 9 9 0 0 1 0-18",
    more: "M5 12h.01M12 12h.01M19 12h.01",
};

/** @param {string} name */
export function icon(name) {
    return h("svg", {viewBox: "0 0 24 24", class: "icon icon-" + name, "aria-hidden": "true"}, h("path", {d: ICONS[name]}));
}

/**
 * Text that somebody else has written: whatever it says, what stands around it keeps its place.
 * @param {Child} text
 * @param {string} [kind]
 */
export function said(text, kind) {
    return h("bdi", {class: "said " + (kind || "")}, text);
}

/** @param {string} to @param {Child} content @param {Record<string, any>} [props] */
export function link(to, content, props) {
    return h("a", {href: "/ui/" + to, ...props}, content);
}

/**
 * The manual opens in a tab of its own, so that the page keeps its terminal and its edits.
 * @param {Child} content @param {Record<string, any>} [props]
 */
export function manualLink(content, props) {
    return link("manual/index.html", content, {target: "_blank", ...props});
}

/** @param {string} name */
export function serviceLink(name) {
    return link("services/" + encodeURIComponent(name), said(name), {class: "name"});
}

/** @param {string} name */
export function hostLink(name) {
    return link("hosts/" + encodeURIComponent(name), said(name), {class: "name"});
}

/** @param {string | number} at */
export function when(at) {
    const ms = typeof at === "number" ? at : Date.parse(at);
    return h("time", {datetime: new Date(ms).toISOString(), title: clock(ms)}, ago(ms));
}

/** @typedef {"good" | "wait" | "bad" | "off"} Tone */

/**
 * A state: its icon and colour say the same as the word.
 * @param {Tone} tone
 * @param {string} word
 */
export function state(tone, word) {
    return h("span", {class: "state " + tone}, icon(tone), h("span", null, word));
}

/** @param {string} text @param {(event: Event) => void} does @param {Record<string, any>} [props] */
export function button(text, does, props) {
    return h("button", {type: "button", onclick: does, ...props}, text);
}

/** @param {string} title @param {Child} [beside] */
export function heading(title, beside) {
    return h("div", {class: "heading"}, h("h1", {tabindex: "-1"}, said(title)), h("div", {class: "beside"}, beside));
}

/** @param {string} title @param {Child} content @param {Child} [beside] @param {string} [kind] */
export function panel(title, content, beside, kind) {
    return h("section", {class: "panel " + (kind || "")}, h("div", {class: "panel-head"}, h("h2", null, title), beside), content);
}

/**
 * A short table, whose first column names its rows; nothing where it has none.
 * @param {string} title
 * @param {any[]} items
 * @param {Record<string, (item: any) => Child>} columns
 * @param {Child} [above]
 * @param {Child} [beside] the title
 */
export function sheet(title, items, columns, above, beside) {
    const cells = Object.entries(columns);
    return !items.length ? null : panel(title, [above, h("div", {class: "wide-table", tabindex: "0", role: "group", "aria-label": title}, h("table", {class: "sheet"},
        h("thead", null, h("tr", null, Object.keys(columns).map((name) => h("th", {scope: "col"}, name)))),
        h("tbody", null, items.map((item) => h("tr", null, cells.map(([name, cell], at) =>
            h(at ? "td" : "th", {scope: at ? undefined : "row", "data-label": name}, h("div", null, cell(item)))))))))], beside);
}

/**
 * Keeps a field's property in model[key].
 * @param {string} property @param {any} model @param {string} key @param {() => void} [changed]
 */
function bound(property, model, key, changed) {
    const store = (/** @type {any} */ event) => {
        model[key] = event.target[property];
        changed?.();
    };
    return {[property]: model[key], oninput: store};
}

/**
 * With `rows`, it has several lines.
 * @param {string} label @param {object} model @param {string} key @param {Record<string, any>} props @param {() => void} [changed]
 */
export function textField(label, model, key, props, changed) {
    return h("label", {class: "labelled"}, label, h(props.rows ? "textarea" : "input",
        {autocomplete: "off", autocapitalize: "none", spellcheck: "false", ...props, ...bound("value", model, key, changed)}));
}

/** @param {string} label @param {object} model @param {string} key @param {string[][]} choices values and names @param {() => void} [changed] */
export function choiceField(label, model, key, choices, changed) {
    return h("label", {class: "labelled"}, label,
        h("select", {"aria-label": label, ...bound("value", model, key, changed)}, choices.map(([value, name]) => h("option", {key: value, value}, name))));
}

/** @param {string} label @param {object} model @param {string} key @param {() => void} changed */
export function checkbox(label, model, key, changed) {
    return h("label", {class: "check option"}, h("input", {type: "checkbox", ...bound("checked", model, key, changed)}), label);
}

/**
 * What stands where nothing is: why, and what to do.
 * @param {Child[]} content
 */
export function empty(...content) {
    return h("p", {class: "empty"}, ...content);
}

/**
 * What stands in place of something that is not there yet, or cannot be had.
 * @param {import("./state.js").Resource} resource
 * @param {() => void} signs what "Sign in" does
 */
export function missing(resource, signs) {
    if (!resource.error)
        return h("p", {class: "quiet"}, "Loading…");
    if (resource.error.status === 403 && session.signed_in)
        return empty("Your roles do not allow this. ", h("span", {class: "quiet"}, resource.error.message));
    if (resource.error.status === 403)
        return empty("You must sign in to see this. ", button("Sign in", () => signs()));
    return h("p", {class: "empty", role: "alert"}, resource.error.message);
}
