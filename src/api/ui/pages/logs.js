/* What instances print, side by side, for as long as it is in sight. */
import {get} from "./api.js";
import {draw, drawing, isShown} from "./state.js";

const EVERY_MS = 1500;
const KEPT = 65536; /* characters of each */
const COLOURS = /\u001b\[[0-9;?]*[A-Za-z]/g;

/** @typedef {{text: string, next: number, error: import("./api.js").Refused | null, used: number, runs: boolean}} Log */
/** @type {Map<string, Log>} */
const logs = new Map();

/** @param {string} text */
export function withoutColours(text) {
    return text.replace(COLOURS, "");
}

/** @param {string} id @param {Log} log */
async function follow(id, log) {
    log.runs = true;
    while (isShown(log.used)) {
        try {
            const more = await get(`/instances/${id}/logs?${log.next < 0 ? `tail=${KEPT}` : `offset=${log.next}`}`);
            const changed = more.text.length > 0 || log.next < 0 || log.error;
            const gap = log.next > 0 && more.offset > log.next ? `\n[${more.offset - log.next} bytes of output are missing]\n` : "";
            log.next = more.next;
            log.error = null;
            log.text = (log.text + gap + withoutColours(more.text)).slice(-KEPT);
            if (changed)
                draw();
        } catch (error) {
            log.error = /** @type {import("./api.js").Refused} */ (error);
            draw();
            if (log.error.status)
                break;
        }
        await new Promise((done) => setTimeout(done, EVERY_MS));
    }
    log.runs = false;
}

/**
 * The log of an instance, for the page that is being drawn.
 * @param {string} id
 * @returns {Log}
 */
export function logOf(id) {
    let log = logs.get(id);
    if (!log) {
        log = {text: "", next: -1, error: null, used: 0, runs: false};
        logs.set(id, log);
    }
    log.used = drawing();
    if (!log.runs && !(log.error && log.error.status))
        void follow(id, log);
    return log;
}

/** Reads again what was refused. */
export function retryLogs() {
    for (const [id, log] of logs) {
        if (log.error)
            logs.delete(id);
    }
    draw();
}
