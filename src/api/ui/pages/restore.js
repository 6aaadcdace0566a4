/* The actions on a backup: take one now, and restore one. */
import {confirm, reportingErrors} from "./actions.js";
import {change, get} from "./api.js";
import {closeNote, note} from "./dialog.js";
import {button, choiceField, said} from "./parts.js";
import {allowed, touchAll} from "./state.js";
import {h} from "./view.js";
import {ago, clock, list} from "./words.js";

/** @typedef {import("./data.js").Backup} Backup */

const pathOf = (/** @type {Backup} */ b) => "/backups/" + encodeURIComponent(b.service);

/** @param {Backup} b @param {string} action @param {object} [options] */
async function request(b, action, options) {
    note("good", said((await change("POST", `${pathOf(b)}/${action}`, {slot: b.slot, ...options})).text));
    touchAll();
}

/** @param {Backup} b */
async function restore(b) {
    const reading = note("wait", "Reading the repository…");
    /** @type {Array<{id: string, time: string, slot: string, parts: string[], warning: string}>} */
    const all = await get(pathOf(b) + "/snapshots?timeout=2m").finally(() => closeNote(reading));
    // A backup from a clock that was ahead must not be the default.
    const isFuture = (/** @type {{time: string}} */ s) => Number(Date.parse(s.time) > Date.now() + 3600e3);
    const snapshots = all.filter((s) => s.slot === b.slot)
        .sort((x, y) => isFuture(x) - isFuture(y) || Date.parse(y.time) - Date.parse(x.time));
    const label = all.some((s) => !s.slot) ? "Backup (an unreadable one may be newer)" : "Backup";
    if (!snapshots.length)
        throw new Error(`${b.service} has no backup yet.`);
    const chosen = {snapshot: snapshots[0].id};
    confirm({
        title: `Restore ${b.service}`, does: "Replace the data", danger: true,
        field: (redraw) => choiceField(label, chosen, "snapshot", snapshots.map((s) => [s.id, `${clock(Date.parse(s.time))} (${ago(Date.parse(s.time))})`]), redraw),
        preview: () => snapshots.filter((s) => s.id === chosen.snapshot).map((s) => [
            `${b.service} loses everything that was written to ${list(s.parts, 12)} since ${clock(Date.parse(s.time))}.`,
            "It is stopped while its data are replaced.", s.warning && said(s.warning, "problem"),
        ]),
        run: () => request(b, "restore", chosen),
    });
}

/** @param {Backup} b */
export function backupActions(b) {
    const save = () => confirm({title: `Back up ${b.service}`, does: "Back up", preview: () => ["A backup starts now."], run: () => request(b, "run")});
    return b.state !== "off" && allowed("run", "service:" + b.service) &&
        h("div", {class: "buttons"}, button("Back up now", save), button("Restore", () => reportingErrors(restore(b))));
}
