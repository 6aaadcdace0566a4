/* What an instance should be given of a host, by what it used: as `kith metrics advise` says, and put into effect by one button. */
import {confirm, run} from "./actions.js";
import {button, panel, said} from "./parts.js";
import {hostsOf} from "./series.js";
import {use} from "./state.js";
import {h} from "./view.js";
import {size} from "./words.js";

const HOSTS = 8;
const HOUR_MS = 3600000;
const MIB = 1048576;
const MATTERS = 0.1;

/** @typedef {{cpu: number, memory: number}} Size processors, bytes; 0: not known, or nothing */

/** @param {Size} s */
const written = (s) => [s.cpu ? `${s.cpu.toFixed(2)} CPUs` : "", s.memory ? size(s.memory) : ""].filter(Boolean).join(" and ") || "no resources";

/** @param {number} is @param {number} should */
const isOff = (is, should) => should > 0 && (!is || Math.abs(is - should) > is * MATTERS);

/**
 * The most that any of its instances needs.
 * @param {string} name @param {import("./health.js").Instance[]} instances
 * @returns {Size}
 */
function needs(name, instances) {
    const series = ["cpu", "memory"].map((figure) => `&series=${encodeURIComponent(`instance/${name}/*/${figure}`)}`).join("");
    /** @type {Array<{series: string, needs: number | null}>} */
    const all = hostsOf(instances, HOSTS).flatMap((node) =>
        use(`/history?needs=true&node=${encodeURIComponent(node)}${series}`, () => false, HOUR_MS).data?.series || []);
    const most = (/** @type {string} */ figure) => Math.max(0, ...all.filter((s) => s.series.endsWith(figure)).map((s) => s.needs || 0));
    return {cpu: Math.ceil(most("/cpu") - 1e-9) / 100, memory: Math.ceil(most("/memory") / MIB) * MIB};
}

/** @param {import("./health.js").Service} s @param {import("./health.js").Instance[]} instances */
export function advice(s, instances) {
    const spec = use(`/services/${encodeURIComponent(s.name)}`, (e) => e.subject === s.name, 5000).data?.spec;
    const should = needs(s.name, instances);
    if (!spec || !should.cpu && !should.memory)
        return null;
    const is = {cpu: (spec.resources?.cpu_millis || 0) / 1000, memory: spec.resources?.memory_bytes || 0};
    const off = isOff(is.cpu, should.cpu) || isOff(is.memory, should.memory);
    const give = () => confirm({
        title: `Resource requests of ${s.name}`,
        does: "Change it",
        preview: () => [`Each instance will request ${written(should)} instead of ${written(is)}.`, "Nothing restarts: the change affects the scheduling of new instances."],
        run: () => run("POST", "/commands", {
            kind: "resize", service: s.name, cpu_millis: Math.round(should.cpu * 1000), memory_bytes: should.memory, why: "recommended from measured usage"}),
    });
    return panel("Size", [
        h("p", null, said(`An instance requests ${written(is)}. Based on the last week, it needs ${written(should)}.`)),
        off ? button("Apply recommendation", give) : h("p", {class: "quiet"}, "No change is needed."),
    ]);
}
