/* What rules found: who looks after it, and what is silent. */
import {confirm} from "./actions.js";
import {change} from "./api.js";
import {note} from "./dialog.js";
import {button, hostLink, icon, link, panel, said, serviceLink, when} from "./parts.js";
import {choose, chosen} from "./settings.js";
import {allowed, touchAll, use} from "./state.js";
import {h} from "./view.js";
import {clock} from "./words.js";

/**
 * @typedef {{id: string, severity: string, state: string, rule: string, subject: string, series: string, since: string, until: string | null, text: string,
 *     advice: string, acknowledged_by: string, silenced_until: string | null}} Alert
 * @typedef {{id: string, what: string, until: string, by: string, why: string}} Silence
 */

const ON_OVERVIEW = 5;
const EVERY_MS = 60000;
const TIMES = [["1h", "an hour"], ["8h", "eight hours"], ["1d", "a day"], ["7d", "a week"]];

/** @param {string} method @param {string} path @param {any} [body] */
export async function tell(method, path, body) {
    const {text, warning} = await change(method, path, body);
    note(warning ? "wait" : "good", [said(text), warning ? [". But ", said(warning)] : null]);
    touchAll();
}

/** Everybody signs in by one token, so people say who they are; the browser remembers it. */
const ownName = () => chosen("by") || chosen("person");

function whoField() {
    return h("div", {class: "field"}, h("label", {for: "by"}, "Your name, shown to other users"),
        h("input", {
            id: "by", value: ownName(), maxlength: 64, autocomplete: "name", spellcheck: "false", autofocus: !ownName(),
            oninput: (/** @type {InputEvent} */ event) => choose("by", /** @type {HTMLInputElement} */ (event.target).value.trim()),
        }));
}

/** @param {Alert} a */
function lookAfter(a) {
    confirm({
        title: `Acknowledge ${a.rule} of ${a.subject}`,
        does: "Acknowledge",
        field: whoField,
        preview: () => ["No further notifications are sent until it resolves and fires again.", "Other users see your name next to it."],
        run: () => tell("POST", `/alerts/${a.id}/ack`, {by: ownName()}),
    });
}

/** @param {Alert} a */
function silence(a) {
    let time = TIMES[0][0];
    confirm({
        title: `Silence ${a.rule} of ${a.subject}`,
        does: "Silence",
        field: () => h("p", null, h("label", {for: "silence-time"}, "For "),
            h("select", {
                id: "silence-time", autofocus: true,
                onchange: (/** @type {Event} */ event) => {
                    time = /** @type {HTMLSelectElement} */ (event.target).value;
                },
            }, TIMES.map(([value, word]) => h("option", {value}, word)))),
        preview: () => ["No notifications are sent for it during this time. It stays in this list."],
        run: () => tell("POST", "/silences", {what: `${a.rule}/${a.subject}`, for: time, by: ownName()}),
    });
}

/** @param {Silence} s */
function speak(s) {
    confirm({
        title: `End the silence of ${s.what}`,
        does: "End silence",
        preview: () => ["Notifications resume, also for alerts that fired during the silence."],
        run: () => tell("DELETE", "/silences/" + s.id),
    });
}

/**
 * What it is about, as a way there.
 * @param {Alert} a
 */
function subject(a) {
    const [of, name, slot] = (a.series || "").split("/");
    if (of === "instance")
        return link(`services/${encodeURIComponent(name)}/${encodeURIComponent(slot)}`, said(a.subject), {class: "name"});
    if (of === "service")
        return serviceLink(a.subject);
    if (of === "receiver")
        return link("settings", said(a.subject), {class: "name"});
    if (of === "volume")
        return link("data", said(a.subject), {class: "name"});
    if (of === "queue" || of === "stream")
        return link(`messages/${of}/${encodeURIComponent(name)}`, said(a.subject), {class: "name"});
    return of ? hostLink(a.subject) : null;
}

/**
 * Text of a rule, in which what is to be typed stands between two backquotes.
 * @param {string} text
 */
export function advised(text) {
    return said(text.split("`").map((part, i) => i % 2 ? h("code", null, part) : part));
}

/** @param {Alert} a */
export function card(a) {
    const tone = a.state !== "open" ? "off" : a.severity === "critical" ? "bad" : "wait";
    const to = subject(a);
    return h("li", {key: a.id, class: "problem-card " + tone}, icon(tone),
        h("div", {class: "told"},
            h("p", {class: "what"}, said(a.text)),
            h("p", {class: "why"}, to, to ? ", since " : "Since ", when(a.since),
                a.acknowledged_by ? [", acknowledged by ", said(a.acknowledged_by)] : null,
                a.silenced_until ? [", silenced until ", clock(Date.parse(a.silenced_until))] : null),
            a.advice ? h("p", {class: "why"}, advised(a.advice)) : null),
        a.id === "more" ? null : h("div", {class: "buttons"},
            a.acknowledged_by || !allowed("write", "cluster") ? null : button("Acknowledge", () => lookAfter(a), {"aria-label": `Acknowledge: ${a.rule} of ${a.subject}`}),
            a.silenced_until || !allowed("write", "cluster") ? null : button("Silence", () => silence(a), {"aria-label": `Silence ${a.rule} of ${a.subject}`})));
}

/** @param {Silence} s */
export function silent(s) {
    return h("li", {key: s.id}, h("span", null, said(s.what), s.why ? [": ", said(s.why)] : null),
        h("span", {class: "quiet"}, "until ", clock(Date.parse(s.until)), s.by ? [", by ", said(s.by)] : null, " ",
            button("End silence", () => speak(s), {"aria-label": `End silence: ${s.what}`})));
}

/** @param {import("./state.js").Happened} e */
export const about = (e) => e.what.startsWith("alert");

/** @returns {Alert[]} those that last, the gravest first */
function lasting() {
    return use("/alerts", about, EVERY_MS).data || [];
}

/** How many nobody looks after. */
export function waiting() {
    return lasting().filter((a) => a.state === "open").length;
}

/** On the overview. Nothing when there is none. */
export function alerts() {
    const found = [...lasting()].sort((a, b) => Number(a.state !== "open") - Number(b.state !== "open"));
    const more = found.length - ON_OVERVIEW;
    return found.length ? panel("Alerts", [
        h("ul", {class: "problems", "aria-label": "Alerts"}, found.slice(0, ON_OVERVIEW).map(card)),
    ], link("alerts", more > 0 ? `${more} more` : "All alerts")) : null;
}
