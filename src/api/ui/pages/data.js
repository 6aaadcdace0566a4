/* Volumes and backups, with the age of each standby copy and backup. */
import {confirm} from "./actions.js";
import {change} from "./api.js";
import {button, empty, heading, hostLink, missing, said, serviceLink, sheet, state, when} from "./parts.js";
import {backupActions, describeWindows} from "./restore.js";
import {openSignIn} from "./sign.js";
import {allowed, touchAll, use} from "./state.js";
import {h} from "./view.js";
import {size, span} from "./words.js";

/**
 * @typedef {{host: string, up: boolean, time: string | null, age_ms: number | null}} Copy
 * @typedef {{name: string, host: string, state: string, bytes: number, backup: string | null, copies: Copy[], copies_wanted: number,
 *     failover: string, aside: string[], services: string[], problem: string, note: string, stack: string,
 *     lost_writes: {text: string}[], sync?: {protected: boolean, standby: string}}} Volume
 * @typedef {{service: string, slot: string, host: string, state: string, saved: string | null, message: string,
 *     outcome: string, result: string, windows: {from: string, until: string}[], window_is_open: boolean}} Backup
 */

const EVERY_MS = 5000;
/** @type {Record<string, import("./parts.js").Tone>} */
const TONES = {ready: "good", ok: "good", off: "off", degraded: "bad", failed: "bad", overdue: "bad", unavailable: "bad"};

/** @param {string} word @param {string[]} notes */
function explained(word, notes) {
    return [state(TONES[word] || "wait", word), notes.filter(Boolean).map((note) => h("div", {class: "quiet"}, said(note)))];
}

/** @param {Copy} c */
function copy(c) {
    return h("div", null, hostLink(c.host), c.age_ms === null ? ": no copy yet" : `: ${span(c.age_ms)} old`, c.up ? null : ", host down");
}

/** @param {NonNullable<Volume["sync"]>} sync */
function protection(sync) {
    return h("div", null, sync.protected ? [state("good", "protected"), " by ", hostLink(sync.standby)] : state("bad", "unprotected"));
}

/** @param {Volume[]} all */
export function volumesTable(all) {
    return sheet("Volumes", all, {
        Volume: (/** @type {Volume} */ v) => said(v.name),
        State: (v) => explained(v.state === "ready" && v.problem ? "degraded" : v.state, [v.problem, v.note]),
        Host: (v) => hostLink(v.host),
        Size: (v) => v.bytes ? size(v.bytes) : "–",
        "Standby copies": (v) => [v.copies.length ? v.copies.map(copy) : "none",
            v.aside.length ? h("div", {class: "quiet"}, "Data from before a failover are kept on ", said(v.aside.join(", "))) : null],
        Failover: (v) => [v.failover || "–", v.sync ? protection(v.sync) : null],
        "Last backup": (v) => v.backup ? when(v.backup) : "none",
        Services: (v) => v.services.length ? v.services.map((/** @type {string} */ name) => h("div", null, serviceLink(name))) : "–",
    });
}

/** @param {Volume} v */
function acknowledge(v) {
    confirm({
        title: `Acknowledge the lost writes of ${v.name}`, does: "Acknowledge",
        preview: () => ["The alert and this warning end. Retained data are kept."],
        run: async () => {
            await change("POST", `/volumes/${encodeURIComponent(v.name)}/ack`);
            touchAll();
        },
    });
}

/** @param {Volume[]} all */
export function lostWrites(all) {
    return all.flatMap((v) => v.lost_writes.map((loss) => h("p", {class: "banner", role: "status"}, said(`${v.name}: ${loss.text}.`),
        allowed("run", v.stack ? "stack:" + v.stack : "service:*") && button("Acknowledge", () => acknowledge(v)))));
}

/** @param {Backup[]} all */
export function backupsTable(all) {
    return sheet("Backups", all, {
        Service: (/** @type {Backup} */ b) => [serviceLink(b.service), b.slot ? ["/", said(b.slot)] : null],
        State: (b) => explained(b.state, [b.message, b.outcome && `Last request: ${b.outcome}`, b.result === b.message ? "" : b.result]),
        Host: (b) => b.host ? hostLink(b.host) : "–",
        "Last backup": (b) => [b.saved ? when(b.saved) : "none",
            describeWindows(b).slice(-1).map((window) => h("div", {class: "quiet"}, "Restores to any second from " + window))],
        Actions: backupActions,
    });
}

/** @type {import("./app.js").Page} */
export function page() {
    const stored = use("/volumes", undefined, EVERY_MS);
    const saved = use("/backups", undefined, EVERY_MS);
    const none = stored.data?.length === 0 && saved.data?.length === 0;
    return {
        title: "Data",
        content: [heading("Data"), lostWrites(stored.data || []), none ? empty("There are no volumes and no backups yet.")
            : [stored.data ? volumesTable(stored.data) : missing(stored, openSignIn), saved.data ? backupsTable(saved.data) : missing(saved, openSignIn)]],
    };
}
