/* Jobs: services that run at their times, and end. */
import {said} from "./parts.js";
import {use} from "./state.js";
import {h} from "./view.js";
import {clock, span} from "./words.js";

/** @typedef {import("./health.js").Service} Service */
/** @typedef {import("./health.js").Run} Run */

const EVERY_MS = 60000;

/** @type {{services: Service[] | null, jobs: Run[] | null, all: Service[] | null}} */
let joined = {services: null, jobs: null, all: null};

/**
 * All services, each job with its last run.
 * @param {(happened: import("./state.js").Happened) => boolean} [about] as use() has it
 */
export function useServices(about) {
    const services = use("/services", about);
    const jobs = use("/jobs", (e) => !/^(instance|changed)/.test(e.what) || (jobs.data || []).some((/** @type {Run} */ r) => r.service === e.subject), EVERY_MS);
    if (joined.services !== services.data || joined.jobs !== jobs.data) {
        const runs = new Map((jobs.data || []).map((/** @type {Run} */ r) => [r.service, r]));
        joined = {
            services: services.data, jobs: jobs.data,
            all: runs.size && services.data ? services.data.map((/** @type {Service} */ s) => runs.has(s.name) ? {...s, job: runs.get(s.name)} : s) : services.data,
        };
    }
    return {data: joined.all, resource: services};
}

/**
 * How a run ended, or why it has not begun.
 * @param {Run} r
 */
export function ending(r) {
    if (r.reason)
        return said(r.reason);
    if (r.exit_status === null)
        return null;
    return r.exit_status < 0 ? `killed by signal ${-r.exit_status}` : `exited with status ${r.exit_status}`;
}

/** @param {Run} r */
export function nextRun(r) {
    if (!r.next || r.desired !== "running")
        return "no scheduled run";
    const ms = Date.parse(r.next);
    return ["next run ", h("time", {datetime: r.next, title: clock(ms)}, ms > Date.now() ? `in ${span(ms - Date.now())}` : "now")];
}
