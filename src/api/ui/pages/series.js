/* What several hosts know of one instance: it may have moved. */
import {use} from "./state.js";

/**
 * @typedef {{from_ms: number, minutes: Array<{ahead_s: number, value: number, high: number}>, hours_from_ms: number, hours: number[]}} Forecast
 * @typedef {{series: string, unit: string, from_ms: number, step_ms: number, values: Array<number | null>, forecast?: Forecast}} Series
 */

/** @param {Array<number | null>} values */
export const latest = (values) => values.reduce((/** @type {number | null} */ is, v) => v ?? is, null);

/**
 * Series of one name are one: where the first has a gap, the next may know. Of hosts whose steps differ, the first counts.
 * @param {Series[]} all
 * @returns {Series[]}
 */
export function followed(all) {
    /** @type {Map<string, Series>} */
    const found = new Map();
    for (const one of all) {
        const there = found.get(one.series);
        if (!there) {
            found.set(one.series, one);
        } else if (there.step_ms === one.step_ms) {
            const by = Math.round((there.from_ms - one.from_ms) / one.step_ms);
            const forecast = there.forecast?.minutes.length ? there.forecast : one.forecast; /* of where it runs now */
            found.set(one.series, {...there, forecast, values: there.values.map((value, i) => value ?? one.values[i + by] ?? null)});
        }
    }
    return [...found.values()];
}

/**
 * Whom to ask for the figures of instances: where they run, then other hosts, where they may have run before.
 * @param {import("./health.js").Instance[]} instances
 * @param {number} most
 */
export function hostsOf(instances, most) {
    /** @type {import("./health.js").Member[]} */
    const members = use("/members", (e) => e.what.startsWith("member")).data || [];
    const run = instances.filter((i) => i.node_state === "alive").map((i) => i.node_name);
    return [...new Set([...run, ...members.filter((m) => m.state === "alive").map((m) => m.name)])].slice(0, most);
}
