/* A stack's volumes and backups. */
import {backupsTable, volumesTable} from "./data.js";
import {empty, missing, panel} from "./parts.js";
import {openSignIn} from "./sign.js";
import {EVERY_MS, owns, usesVolume} from "./stacks.js";
import {use} from "./state.js";
import {h} from "./view.js";

/** @param {import("./stacks.js").Stack} stack */
export function backupsTab(stack) {
    const backups = use("/backups", undefined, EVERY_MS);
    const volumes = use("/volumes", undefined, EVERY_MS);
    if (!backups.data || !volumes.data)
        return missing(backups.data ? volumes : backups, openSignIn);
    return [
        backupsTable(backups.data.filter((/** @type {any} */ b) => owns(stack, b))) || panel("Backups", empty("Nothing is backed up. Run ",
            h("code", null, "kith backups init"), " once, and add ", h("code", null, "x-kith: {backup: {to: TARGET}}"), " to each service with data.")),
        volumesTable(volumes.data.filter((/** @type {any} */ v) => usesVolume(stack, v))),
    ];
}
