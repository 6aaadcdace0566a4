/* How times, numbers and states are written. */
import {chosen} from "./settings.js";

const CROCKFORD = "0123456789ABCDEFGHJKMNPQRSTVWXYZ";

/**
 * The time in a ULID, in ms.
 * @param {string} id
 */
export function timeOfId(id) {
    let time = 0;
    for (const letter of (id || "").slice(0, 10))
        time = time * 32 + CROCKFORD.indexOf(letter);
    return time;
}

/**
 * "3 min": the largest unit that fits.
 * @param {number} ms
 */
export function span(ms) {
    const s = Math.max(0, Math.round(ms / 1000));
    if (s < 60)
        return `${s} s`;
    if (s < 3600)
        return `${Math.floor(s / 60)} min`;
    if (s < 86400)
        return `${Math.floor(s / 3600)} h`;
    return `${Math.floor(s / 86400)} d`;
}

/** @param {number} ms */
export function ago(ms) {
    const past = Date.now() - ms;
    return past < 5000 ? "just now" : `${span(past)} ago`;
}

/** @type {{zone: string | null, format: Intl.DateTimeFormat}} */
let clocks = {zone: null, format: new Intl.DateTimeFormat("en-GB")};

/** @param {number} ms */
export function clock(ms) {
    const zone = chosen("zone");
    if (clocks.zone !== zone) {
        /** @type {Intl.DateTimeFormatOptions} */
        const parts = {day: "numeric", month: "short", hour: "2-digit", minute: "2-digit", second: "2-digit"};
        try {
            clocks = {zone, format: new Intl.DateTimeFormat("en-GB", zone ? {...parts, timeZone: zone} : parts)};
        } catch {
            clocks = {zone, format: new Intl.DateTimeFormat("en-GB", parts)}; /* another browser's zone, which this one does not know */
        }
    }
    return clocks.format.format(ms);
}

/** @param {number} n @param {string} one @param {string} [many] */
export function count(n, one, many) {
    return `${n.toLocaleString("en-GB")} ${n === 1 ? one : many || one + "s"}`;
}

/** @param {number} bytes */
export function size(bytes) {
    const units = ["B", "KiB", "MiB", "GiB", "TiB"];
    let at = 0;
    while (bytes >= 1024 && at < units.length - 1) {
        bytes /= 1024;
        at++;
    }
    return `${bytes >= 10 || at === 0 ? Math.round(bytes) : bytes.toFixed(1)} ${units[at]}`;
}

/**
 * "a, b and c"
 * @param {string[]} names
 * @param {number} [most]
 */
export function list(names, most = 5) {
    const shown = names.length > most ? [...names.slice(0, most - 1), `${names.length - most + 1} more`] : names;
    return shown.length < 2 ? shown.join("") : `${shown.slice(0, -1).join(", ")} and ${shown[shown.length - 1]}`;
}
