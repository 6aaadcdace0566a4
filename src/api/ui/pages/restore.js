/* The actions on a backup: take one now, and restore one or a database's time. */
import {confirm, reportingErrors} from "./actions.js";
import {change, get} from "./api.js";
import {closeNote, note} from "./dialog.js";
import {button, choiceField, said, textField} from "./parts.js";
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

/** @param {Backup} b @returns {string[]} */
export function describeWindows(b) {
    return b.windows.map((w, i) =>
        `${clock(Date.parse(w.from))} to ${b.window_is_open && i === b.windows.length - 1 ? "now" : clock(Date.parse(w.until))}`);
}

/**
 * The value of a `datetime-local` field, which is in the browser's zone.
 * @param {number} ms
 */
function localValue(ms) {
    return new Date(ms - new Date(ms).getTimezoneOffset() * 60e3).toISOString().slice(0, 19);
}

/** @param {Backup} b */
function restoreToTime(b) {
    const chosen = {time: localValue(Date.parse(b.windows[b.windows.length - 1].until))};
    const at = () => new Date(chosen.time).getTime();
    const isCovered = () => b.windows.some((w, i) =>
        Date.parse(w.from) <= at() && at() <= (b.window_is_open && i === b.windows.length - 1 ? Date.now() : Date.parse(w.until)));
    const label = `Time (${Intl.DateTimeFormat().resolvedOptions().timeZone})`;
    confirm({
        title: `Restore ${b.service} to a time`, does: "Replace the data", danger: true,
        field: (redraw) => textField(label, chosen, "time", {type: "datetime-local", step: 1, required: true}, redraw),
        preview: () => isCovered() ? [
            `The database loses every commit after ${clock(at())}. Any other files return to the last backup before that.`,
            "It is stopped while its data are replaced. The present data are retained.",
        ] : [`Choose a time from ${describeWindows(b).join(", or from ")}.`],
        run: async () => {
            if (!isCovered())
                throw new Error("That time is outside the window.");
            await request(b, "restore", {at_ms: at()});
        },
    });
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
        h("div", {class: "buttons"}, button("Back up now", save), button("Restore", () => reportingErrors(restore(b))),
            b.windows.length > 0 && button("Restore to a time", () => restoreToTime(b)));
}
