/* What a service's or a host's figures mean. */

/**
 * @typedef {{id: string, name: string, count: number, every_host: boolean, running: number, healthy: number, desired: string, coordinator_name: string,
 *     spec_id: string, held: string[], registered: number, condition: string, problem: string, endpoints: number, failing: number, tags: string[], job?: Run}} Service
 * @typedef {{service: string, when: string, desired: string, next: string | null, last: string | null, result: string | null, exit_status: number | null,
 *     host: string | null, started: string | null, ended: string | null, id: string | null, reason: string}} Run of a job, all null while there was none
 * @typedef {{id: string, service: string, node: string, node_name: string, node_state: string, state: string, health: string, addr: string,
 *     ports: Record<string, number>, restarts: number, slot: string, started: string, reason: string}} Instance
 * @typedef {{id: string, name: string, addr: string, state: string, missing?: boolean, rebooting?: boolean, drained: boolean, rests_until: string | null, tags: Record<string, string>}} Member
 * @typedef {import("./parts.js").Tone} Tone
 */

/**
 * Whether Kith runs it, and it is not just registered.
 * @param {Service} s
 */
export function isRun(s) {
    return s.desired !== undefined;
}

/** @type {Record<string, {tone: Tone, word: string}>} */
const RUNS = {
    ok: {tone: "good", word: "ok"},
    failed: {tone: "bad", word: "failed"},
    runs: {tone: "good", word: "runs"},
    waits: {tone: "wait", word: "waits"},
    stopped: {tone: "off", word: "stopped"},
    lost: {tone: "bad", word: "lost"},
};

/** @param {Run} r @returns {{tone: Tone, word: string}} */
export function runState(r) {
    return RUNS[r.result || ""] || {tone: "off", word: "not run yet"};
}

/**
 * How each condition is displayed. The daemon decides which one a service has.
 * @type {Record<string, Tone>}
 */
const CONDITIONS = {healthy: "good", completed: "good", stopped: "off", down: "bad", blocked: "bad", failed: "bad"};

/** @param {Service} s @returns {{tone: Tone, word: string}} */
export function serviceState(s) {
    if (!isRun(s)) {
        if (s.failing)
            return {tone: s.endpoints ? "wait" : "bad", word: s.endpoints ? "degraded" : "down"};
        return s.endpoints ? {tone: "good", word: "healthy"} : {tone: "off", word: "empty"};
    }
    const condition = s.condition || "unknown"; /* absent in a cached response of an older release */
    if (s.job && condition === "healthy")
        return runState(s.job);
    return {tone: CONDITIONS[condition] || "wait", word: condition.replace(/_/g, " ")};
}

/** @type {Record<string, {tone: Tone, word: string}>} */
const HOSTS = {
    alive: {tone: "good", word: "alive"},
    suspect: {tone: "wait", word: "not responding"},
    restarting: {tone: "wait", word: "restarting"},
    dead: {tone: "bad", word: "dead"},
    left: {tone: "off", word: "left"},
};

/** @param {Member} m */
export function hostState({state, missing, rebooting}) {
    if (rebooting)
        return {tone: /** @type {Tone} */ ("wait"), word: "rebooting"};
    return missing ? {tone: /** @type {Tone} */ ("bad"), word: "missing"} : HOSTS[state] || {tone: "wait", word: state};
}

/**
 * Whether this peer has lost more than half of all members: then it is likelier cut off itself than all of them are dead.
 * @param {Member[]} members @param {string} here this peer's name
 * @returns {{reached: number, others: number} | null}
 */
export function cutOff(members, here) {
    const all = members.filter((m) => m.state !== "left");
    const others = all.filter((m) => m.name !== here);
    return 2 * all.filter((m) => m.state === "dead").length > all.length
        ? {reached: others.filter((m) => m.state === "alive").length, others: others.length} : null;
}

/** @type {Record<string, {tone: Tone, word: string}>} */
const INSTANCES = {
    pending: {tone: "wait", word: "waits"},
    starting: {tone: "wait", word: "starting"},
    running: {tone: "good", word: "healthy"},
    unhealthy: {tone: "bad", word: "unhealthy"},
    stopping: {tone: "off", word: "stopping"},
    stopped: {tone: "off", word: "stopped"},
    failed: {tone: "bad", word: "failed"},
    refused: {tone: "bad", word: "refused"},
};

/** @param {Instance} i @returns {{tone: Tone, word: string}} */
export function instanceState(i) {
    if (i.node_state === "dead" || i.node_state === "left")
        return {tone: "off", word: "lost with its host"};
    return INSTANCES[i.state] || {tone: "wait", word: i.state};
}

/**
 * The worst first, then by name.
 * @type {Tone[]}
 */
const ORDER = ["bad", "wait", "good", "off"];

/** @param {Service[]} services */
export function byUrgency(services) {
    return services.map((s) => ({s, at: ORDER.indexOf(serviceState(s).tone)}))
        .sort((a, b) => a.at - b.at || (a.s.name < b.s.name ? -1 : 1)).map(({s}) => s);
}

/**
 * @typedef {{id: string, kind: string, state: string, author: string, at: string, cause: string | null, args: Record<string, string>,
 *     history: Array<{state: string, at: string, node: string, node_name: string, why: string}>}} Command
 */

/** @type {Record<string, Tone>} */
const COMMANDS = {done: "good", proposed: "wait", accepted: "wait", running: "wait", failed: "bad", rejected: "bad", expired: "bad"};

/** @param {Command} c @returns {{tone: Tone, word: string}} */
export function commandState(c) {
    return {tone: COMMANDS[c.state] || "wait", word: c.state};
}

/**
 * Who did it: a key has a name, the socket and the pages of a host have none.
 * @param {Command} c
 */
export function authorOf(c) {
    return c.author === "local" && c.history.length ? `a local user on ${c.history[0].node_name}` : c.author;
}

/**
 * What it did, in the words of the peer that took it.
 * @param {Command} c
 */
export function saidOf(c) {
    const accepted = c.history.find((step) => step.state === "accepted");
    return accepted?.why || c.history[c.history.length - 1]?.why || `${c.kind} ${Object.values(c.args).join(" ")}`;
}
