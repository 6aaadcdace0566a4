/* Queues and streams of the message bus, as the history has them. Each server's host keeps the same figures: they are joined, never added up. */
import {charts} from "./charts.js";
import {empty, heading, link, missing, panel, said, serviceLink, sheet} from "./parts.js";
import {followed, latest} from "./series.js";
import {openSignIn} from "./sign.js";
import {allowed, use} from "./state.js";
import {h} from "./view.js";
import {count, size} from "./words.js";

/** @typedef {import("./view.js").Child} Child */
/** @typedef {{kind: string, name: string, now: Record<string, number | null>}} Row */

const BUS = "kith-nats";
const EVERY_MS = 10000;

/**
 * The hosts of its servers that live; null where there is no bus, and for who may not see that service.
 * @returns {string[] | null}
 */
function servers() {
    const about = (/** @type {import("./state.js").Happened} */ e) => e.subject === BUS || e.what.startsWith("member");
    if (!(use("/services", about).data || []).some((/** @type {any} */ s) => s.name === BUS))
        return null;
    /** @type {import("./health.js").Instance[]} */
    const instances = use(`/instances?service=${BUS}`, about).data || [];
    return [...new Set(instances.filter((i) => i.node_state === "alive").map((i) => i.node_name))];
}

/** @param {string} node @param {string[]} series */
const lately = (node, series) =>
    use(`/history?${series.map((s) => "series=" + encodeURIComponent(s)).join("&")}&node=${encodeURIComponent(node)}&from=30s&step=10s`, () => false, EVERY_MS);

/**
 * What was removed has series still, but no values.
 * @param {any[]} answers
 * @returns {Row[]}
 */
function rows(answers) {
    /** @type {Map<string, Row>} */
    const found = new Map();
    for (const {series, values} of followed(answers.flatMap((data) => data.series.map((/** @type {any} */ s) => ({...s, from_ms: data.from_ms, step_ms: data.step_ms}))))) {
        const [kind, name, figure] = series.split("/");
        const row = found.get(`${kind}/${name}`) || {kind, name, now: {}};
        row.now[figure] = latest(values);
        found.set(`${kind}/${name}`, row);
    }
    return [...found.values()].filter((row) => Object.values(row.now).some((v) => v !== null)).sort((a, b) => a.name.localeCompare(b.name));
}

/** @param {number} value */
const number = (value) => value.toLocaleString("en-GB", {maximumFractionDigits: value < 10 ? 1 : 0});

/** @param {string} figure @param {(value: number) => Child} [written] @returns {(row: Row) => Child} */
const cell = (figure, written = number) => (row) => {
    const value = row.now[figure] ?? null;
    return value === null ? h("span", {class: "quiet", title: "not known"}, "–") : written(value);
};

/** @param {Row} row */
const named = (row) => link(`messages/${row.kind}/${encodeURIComponent(row.name)}`, said(row.name), {class: "name"});

const COMMON = {
    "Dead letters": cell("dead", (value) => h("span", {class: value ? "problem" : ""}, number(value))),
    Size: cell("bytes", size),
    "New per second": cell("in"),
};

/** @param {string[]} hosts */
function leftOut(hosts) {
    const answers = hosts.map((node) => lately(node, [`instance/${BUS}/*/left_out`]).data);
    const most = Math.max(0, ...answers.flatMap((data) => data?.series || []).map((s) => latest(s.values) || 0));
    return most ? h("p", {class: "facts"}, `The history has no room for ${count(most, "more queue or stream", "more queues and streams")}. `,
        h("code", null, "kith bus queue"), " and ", h("code", null, "kith bus stream"), " list all of them.") : null;
}

/**
 * The tables; nothing where the cluster has no bus, or the roles do not let one list its streams.
 * @returns {Child[]}
 */
export function queuesAndStreams() {
    const hosts = servers();
    if (!hosts || !allowed("see", "stream:*"))
        return [];
    const asked = hosts.map((node) => lately(node, ["queue/*/*", "stream/*/*"]));
    const answers = asked.map((a) => a.data).filter(Boolean);
    const all = rows(answers);
    if (!all.length)
        return [panel("Queues and streams", asked.length && !answers.length ? missing(asked[0], openSignIn)
            : empty("There are none, or ", serviceLink(BUS), " is not working. A queue created with ", h("code", null, "kith bus queue create"), " appears within 20 seconds."))];
    return [
        sheet("Queues", all.filter((row) => row.kind === "queue"), {Queue: named, Waiting: cell("waiting"), Taken: cell("taken"), ...COMMON}),
        sheet("Streams", all.filter((row) => row.kind === "stream"), {Stream: named, Messages: cell("messages"), ...COMMON}),
        leftOut(hosts),
    ];
}

/**
 * The page of one. Without a host's name the peer asks that of a server, also for who may see this stream alone.
 * @param {string} kind queue or stream
 * @param {string} name
 */
export function queueOrStream(kind, name) {
    const series = [`${kind}/${name}/*`];
    const hosts = servers();
    const figure = (/** @type {string} */ s) => s.split("/")[2];
    const drawn = charts(hosts?.length ? hosts.map((node) => ({node, series})) : [{series}], [
        {title: "Messages", of: /\/(waiting|taken|messages)$/, name: figure},
        {title: "New messages per second", of: /\/in$/, name: figure},
        {title: "Dead letters", of: /\/dead$/, name: figure},
        {title: "Size", of: /\/bytes$/, name: figure},
    ]);
    const why = () => {
        const asked = use(`/history?series=${encodeURIComponent(series[0])}&from=30s`, () => false, EVERY_MS);
        return asked.data ? empty(`There are no metrics for this ${kind}. Those of a new one appear after 20 seconds.`) : missing(asked, openSignIn);
    };
    return {title: name, content: [heading(name), h("p", {class: "facts"}, `A ${kind} of the message bus. `, link("messages", "All queues and streams")), drawn || why()]};
}
