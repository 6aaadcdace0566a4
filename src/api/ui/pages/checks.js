/* How health checks went: a strip, and the same in words. */
import {followed} from "./series.js";
import {use} from "./state.js";
import {h} from "./view.js";
import {clock} from "./words.js";

/** @typedef {{from_ms: number, step_ms: number, values: Array<number | null>}} Passed percent of the checks that passed, by step */

const EVERY_MS = 30000;
const ALL = 100;
const LEAST = 12; /* parts: of checks that have just begun one is shown */

/** @param {number | null} percent */
function colour(percent) {
    return percent === null ? "var(--off-ground)" : percent >= ALL ? "var(--good)" : percent > 0 ? "var(--wait)" : "var(--bad)";
}

/**
 * One element, however long it is: a gradient with a sharp edge at each change.
 * @param {Passed} passed
 */
function painted({values}) {
    /** @type {string[]} */
    const parts = [];
    let begin = 0;
    values.forEach((value, i) => {
        if (i + 1 < values.length && colour(values[i + 1]) === colour(value))
            return;
        parts.push(`${colour(value)} ${100 * begin / values.length}% ${100 * (i + 1) / values.length}%`);
        begin = i + 1;
    });
    return `linear-gradient(to right, ${parts.join(", ")})`;
}

/** @param {Passed} passed */
function told({from_ms, step_ms, values}) {
    const known = /** @type {number[]} */ (values.filter((v) => v !== null));
    const last = values.reduce((/** @type {number} */ at, v, i) => v !== null && v < ALL ? i : at, -1);
    if (last < 0)
        return "all passed";
    const share = known.reduce((sum, v) => sum + v, 0) / known.length;
    return `${share > 99.9 ? "99.9" : share.toFixed(share > 10 ? 0 : 1)} % passed, the last one failed at ${clock(from_ms + last * step_ms).split(", ")[1].slice(0, 5)}`;
}

/**
 * What is known of the checks of a service's instances on these hosts, by slot.
 * @param {string} service @param {string[]} hosts @param {string} slot one, or "*" @param {string} from so far back
 * @returns {Map<string, Passed>}
 */
export function passed(service, hosts, slot, from) {
    /** @type {import("./series.js").Series[]} */
    const all = hosts.flatMap((node) => {
        const {data} = use(`/history?series=${encodeURIComponent(`instance/${service}/${slot}/checks`)}&node=${encodeURIComponent(node)}&from=${from}`, () => false, EVERY_MS);
        return (data?.series || []).filter((/** @type {any} */ s) => s.values).map((/** @type {any} */ s) => ({...s, from_ms: data.from_ms, step_ms: data.step_ms}));
    });
    /** @type {Map<string, Passed>} */
    const found = new Map();
    for (const {series, values, from_ms, step_ms} of followed(all)) {
        const known = values.findIndex((v) => v !== null);
        const first = Math.min(known, values.length * (1 - 1 / LEAST) | 0);
        if (known >= 0)
            found.set(series.split("/")[2], {from_ms: from_ms + first * step_ms, step_ms, values: values.slice(first)});
    }
    return found;
}

/**
 * @param {Passed | undefined} is nothing: it has no checks, or nothing is known of them
 * @param {string} within such as "in the last hour"
 */
export function strip(is, within) {
    return is ? h("div", {class: "checks"}, h("span", {class: "strip", "aria-hidden": "true", style: {"background-image": painted(is)}}),
        h("span", {class: "quiet"}, `Checks ${within}: ${told(is)}`)) : null;
}
