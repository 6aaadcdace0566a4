/* The output of several services, filtered by text, time and stream. The address holds the search, so it can be shared. */
import {go} from "./app.js";
import {searchLogs} from "./log-search.js";
import {withoutColours} from "./logs.js";
import {button, empty, heading, missing, panel, said} from "./parts.js";
import {openSignIn} from "./sign.js";
import {draw, session, use} from "./state.js";
import {h} from "./view.js";
import {count} from "./words.js";

const STEP = 500; /* lines */
const LINES_MAX = 5000;
const LINE_CHARACTERS = 4000;
const FIELDS = ["services", "grep", "since", "until", "stream"];

/** @typedef {{address: string, signed_in: boolean, limit: number, result: import("./log-search.js").Result | null, error: any}} Search */
/** @type {Search} */
let current = {address: "", signed_in: false, limit: STEP, result: null, error: null};
/** @type {Record<string, string>} */
let typed = {};

/** The keys of the long lines that are shown whole. */
const expanded = new Set();

/**
 * NaN for a day that its month lacks, which Date.parse() would move into the next month.
 * @param {string} day
 * @param {string} [time]
 */
function parseDate(day, time = "00:00") {
    const exists = new Date(`${day}T00:00Z`).getUTCDate() === Number(day.slice(-2));
    return exists ? Date.parse(`${day}T${time}`) : NaN;
}

/**
 * The forms of `kith logs`. A date without an offset is the browser's local time. The host reads ages, and refuses the rest.
 * @param {string} text
 */
function timeOf(text) {
    const date = /^(\d{4}-\d\d-\d\d)(?:[ T](\d.*))?$/.exec(text);
    const ms = date ? parseDate(date[1], date[2]) : /^\d{9,10}(\.\d+)?$/.test(text) ? 1000 * Number(text) : NaN;
    return text === "now" ? "0s" : Number.isNaN(ms) ? text : new Date(ms).toISOString();
}

/** @param {URLSearchParams} address @param {number} limit */
async function run(address, limit) {
    const [names, grep, since, until, stream] = FIELDS.map((name) => address.get(name) || "");
    const services = [...new Set(names.split(/[\s,]+/).filter(Boolean))];
    /** @type {Search} */
    const search = current = {address: address.toString(), signed_in: session.signed_in, limit, result: null, error: null};
    expanded.clear();
    try {
        search.result = await searchLogs({services, grep, since: timeOf(since.trim()), until: timeOf(until.trim()), stream, limit}, () => current === search);
    } catch (error) {
        search.error = error;
    }
    draw();
}

/** @param {string} name @param {string} label @param {Record<string, any>} props @param {import("./view.js").Child} [options] of a choice */
function field(name, label, props, options) {
    return h("label", null, label, h(options ? "select" : "input", {
        value: typed[name], ...props,
        oninput: (/** @type {any} */ event) => {
            typed[name] = event.target.value;
        },
    }, options));
}

function form() {
    const known = use("/services", (e) => !e.what.startsWith("instance")).data || [];
    const submit = (/** @type {Event} */ event) => {
        const address = new URLSearchParams(Object.entries(typed).filter(([, value]) => value));
        event.preventDefault();
        void run(address, STEP);
        go("logs?" + address);
    };
    return h("form", {class: "log-search", role: "search", onsubmit: submit},
        field("services", "Services", {required: true, placeholder: "web, api", list: "service-names", autocapitalize: "none"}),
        h("datalist", {id: "service-names"}, known.map((/** @type {{name: string}} */ s) => h("option", {key: s.name}, s.name))),
        field("grep", "Matching", {type: "search", placeholder: "regular expression", autocapitalize: "none"}),
        field("since", "Since", {placeholder: "1h or 2026-01-31"}),
        field("until", "Until", {placeholder: "now"}),
        field("stream", "Stream", {}, [h("option", {value: ""}, "both"), h("option", null, "stdout"), h("option", null, "stderr")]),
        h("button", {type: "submit"}, "Search"));
}

/** @param {string} time */
function localTime(time) {
    const at = new Date(time);
    return new Date(at.getTime() - 60000 * at.getTimezoneOffset()).toISOString().slice(0, -1).replace("T", " ");
}

/** @param {import("./log-search.js").Line} line */
function row(line) {
    const {source} = line;
    const key = `${source.instance} ${line.offset}`;
    const text = withoutColours(line.text).replace(/\r(?!$)/g, "␍");
    const hidden = expanded.has(key) ? 0 : Math.max(0, text.length - LINE_CHARACTERS);
    const expand = () => {
        expanded.add(key);
        draw();
    };
    return h("li", {key, class: line.gap ? "gap" : line.stream},
        h("time", {class: "quiet", datetime: line.time}, localTime(line.time)), " ",
        h("span", {class: "quiet", title: source.instance}, said(`${source.service}/${source.slot} ${source.node_name}`), source.running ? null : " (exited)",
            line.stream === "stderr" ? " stderr" : null), " ",
        said(text.slice(0, text.length - hidden), "text"),
        hidden ? [" ", button(`Show ${count(hidden, "more character")}`, expand)] : null);
}

/** @param {URLSearchParams} address */
function results(address) {
    const {result, limit} = current;
    if (!result)
        return missing(/** @type {any} */ (current), openSignIn);
    const older = limit < LINES_MAX ? button("Show older lines", () => {
        void run(address, limit + STEP);
        draw();
    }) : h("span", {class: "quiet"}, "For older lines, narrow the search or use kith logs.");
    const lines = h("div", {class: "log-view", tabindex: "0", role: "region", "aria-label": "Lines"},
        h("ol", {class: "log-lines mono"}, result.lines.map(row)));
    return [
        result.warnings.map((text) => h("p", {class: "banner", role: "status"}, said(text))),
        panel(`${result.older ? "The newest " : ""}${count(result.lines.length, "line")}`,
            result.lines.length ? lines : empty("No line matches."), result.older ? older : null),
    ];
}

/** @type {import("./app.js").Page} */
export function page(_, address) {
    const moved = current.address !== address.toString();
    if (moved || !Object.keys(typed).length)
        typed = Object.fromEntries(FIELDS.map((name) => [name, address.get(name) || ""]));
    if (moved || current.signed_in !== session.signed_in)
        void run(address, STEP);
    return {
        title: "Logs",
        content: [heading("Logs"), form(), address.get("services") ? results(address) : empty("Name one or more services. Removed services can be searched too.")],
    };
}
