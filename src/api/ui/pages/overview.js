/* The first page: whether all is well, what is not, and what to do about it. */
import {dependents, forget, restart, rollBack, runNow, scale, undrain} from "./actions.js";
import {alerts, openAlerts} from "./alerts.js";
import {authorOf, commandState, cutOff, hostState, isRun, saidOf, serviceState} from "./health.js";
import {ending, useServices} from "./jobs.js";
import {button, empty, hostLink, icon, link, missing, panel, said, serviceLink, state, when} from "./parts.js";
import {openSignIn} from "./sign.js";
import {allowed, session, use} from "./state.js";
import {h} from "./view.js";
import {count, list} from "./words.js";

/** @typedef {import("./health.js").Service} Service */
/** @typedef {import("./health.js").Instance} Instance */
/** @typedef {import("./health.js").Member} Member */
/** @typedef {import("./health.js").Command} Command */
/** @typedef {{key: string, tone: import("./parts.js").Tone, what: import("./view.js").Child, why: import("./view.js").Child, mend: import("./view.js").Child[]}} Problem */

const EXPLAINED = 6; /* services whose instances are asked why */
const SHOWN = 30;

/**
 * Why it is not well, as one of its instances says.
 * @param {Service} s
 * @param {boolean} asks
 */
function reason(s, asks) {
    if (s.problem)
        return said(s.problem);
    if (s.job)
        return [ending(s.job), s.job.host ? [" on ", said(s.job.host)] : null, s.job.last ? [", ", when(s.job.last)] : null];
    if (!asks || !isRun(s))
        return null;
    /** @type {Instance[]} */
    const instances = use(`/instances?service=${encodeURIComponent(s.name)}`, (e) => e.subject === s.name).data || [];
    const bad = instances.find((i) => i.state !== "running" && i.reason);
    return bad ? ["on ", said(bad.node_name), ": ", said(bad.reason)] : null;
}

/**
 * Whether a change is the likely cause: the current version has never worked, and the one before it did.
 * @param {Service} s
 */
function brokenByChange(s) {
    const name = encodeURIComponent(s.name);
    const about = (/** @type {import("./state.js").Happened} */ e) => e.subject === s.name;
    /** @type {{back: string, versions: Array<{at: string, runs: boolean, state: string}>} | null} */
    const rollout = use(`/services/${name}/rollout`, about).data;
    const [current, ...earlier] = rollout?.versions.slice(rollout.versions.findIndex((v) => v.runs)) || [];
    if (!current?.runs || !earlier.length || rollout?.back)
        return false;
    if (!s.job)
        return current.state !== "good" && earlier.some((v) => v.state === "good");
    /** @type {import("./health.js").Run[]} newest first */
    const runs = use(`/jobs/${name}`, about).data || [];
    const since = runs.filter((r) => Date.parse(r.started || r.last || "") >= Date.parse(current.at));
    return since[0]?.result === "failed" && !since.some((r) => r.result === "ok") && runs[since.length]?.result === "ok";
}

/** @param {Service[]} services those that are not healthy, the worst first */
function unhealthy(services) {
    return services.filter((s) => ["bad", "wait"].includes(serviceState(s).tone) && (s.desired === "running" || !isRun(s)))
        .sort((a, b) => Number(serviceState(b).tone === "bad") - Number(serviceState(a).tone === "bad"));
}

/** @param {Service[]} services @returns {Problem[]} */
function ofServices(services) {
    return services.map((s, at) => {
        const {tone} = serviceState(s);
        const back = at < EXPLAINED && isRun(s) && brokenByChange(s);
        return {
            key: "service " + s.name,
            tone,
            what: s.job ? [serviceLink(s.name), s.job.result === "waits" ? ": its run has not started" : `: its last run ${s.job.result === "lost" ? "was lost with its host" : "failed"}`] : isRun(s) ? [serviceLink(s.name), ` has ${s.healthy} of ${count(s.count, "healthy instance")}`]
                : [serviceLink(s.name), `: ${count(s.failing, "registered endpoint fails", "registered endpoints fail")}`],
            why: reason(s, at < EXPLAINED),
            mend: [
                link("services/" + encodeURIComponent(s.name), "Find out why", {class: "button" + (back ? "" : " main")}),
                ...!allowed("run", "service:" + s.name) ? [] : [
                    back ? button("Roll back", () => void rollBack(s), {class: "main"}) : null,
                    s.job ? button("Run now", () => runNow(s)) : isRun(s) ? button("Restart", () => void restart(s)) : null,
                ],
            ],
        };
    });
}

/**
 * Those without any instance, as it is wanted, that others need nevertheless.
 * @param {Service[]} services
 * @returns {Problem[]}
 */
function ofNone(services) {
    const none = services.filter((s) => s.desired === "running" && s.count === 0 && !s.every_host && !s.job && !s.endpoints);
    const graph = none.length ? use("/graph", (e) => !e.what.startsWith("instance")).data : null;
    return none.map((s) => ({s, needed: dependents(graph, s.name)})).filter(({needed}) => needed.length).slice(0, SHOWN).map(({s, needed}) => ({
        key: "none " + s.name, tone: "wait", what: [serviceLink(s.name), " is scaled to 0"],
        why: [said(list(needed)), needed.length === 1 ? " needs it, and does not find it." : " need it, and do not find it."],
        mend: [button("Scale", () => void scale(s), {class: "main"})],
    }));
}

/** @param {Member[]} members @returns {Problem[]} */
function ofHosts(members) {
    /** @type {Problem[]} */
    const found = [];
    const cut = cutOff(members, session.name);
    if (cut) {
        found.push({
            key: "cut off", tone: "bad",
            what: [hostLink(session.name), cut.reached ? ` reaches only ${cut.reached} of the other ${cut.others} hosts` : ` reaches none of the other ${cut.others} hosts`],
            why: "This host is probably partitioned from the others: check its network. They continue without it, and their data on this page is stale. Open the dashboard of another host.",
            mend: [link("hosts", "See the hosts", {class: "button"})],
        });
    }
    for (const m of members) {
        const {tone, word} = hostState(m.state);
        if (m.state === "dead" && cut)
            continue;
        if (tone === "bad" || tone === "wait") {
            found.push({
                key: "host " + m.id, tone, what: [hostLink(m.name), " is " + word],
                why: m.state === "dead" ? "Its instances were started on other hosts. When it comes back, it rejoins automatically." : "No action is needed yet.",
                mend: m.state === "dead" ? [button("It will not come back", () => forget(m))] : [],
            });
        } else if (m.drained) {
            found.push({
                key: "drained " + m.id, tone: "off", what: [hostLink(m.name), " is drained"], why: "Nothing new is placed there.",
                mend: [button("Undrain", () => undrain(m))],
            });
        } else if (m.rests_until) {
            found.push({
                key: "rests " + m.id, tone: "off", what: [hostLink(m.name), " is quarantined"],
                why: "It had too many failures. For a while it gets only instances that no other host can run.",
                mend: [button("Undrain", () => undrain(m))],
            });
        }
    }
    return found;
}

/**
 * The severity of each thing that needs attention. An alert that repeats a problem of this page is not counted again.
 * @param {Array<Pick<Problem, "key" | "tone">>} problems
 */
function needAttention(problems) {
    const urgent = problems.filter((p) => p.tone === "bad" || p.tone === "wait");
    const keys = new Set(urgent.map((p) => p.key));
    const repeats = (/** @type {import("./alerts.js").Alert} */ a) => a.rule === "no-majority" ? keys.has("cut off")
        : ["job-failed", "no-room", "not-mended"].includes(a.rule) && a.series.startsWith("service/") && keys.has("service " + a.subject);
    return [...urgent.map((p) => p.tone), ...openAlerts().filter((a) => !repeats(a)).map((a) => a.severity === "critical" ? "bad" : "wait")];
}

/** @param {string[]} tones @param {Service[]} services @param {Member[]} members */
function verdict(tones, services, members) {
    const worst = tones.includes("bad") ? "bad" : tones.length ? "wait" : "good";
    const run = services.filter((s) => s.desired === "running");
    const alive = members.filter((m) => m.state === "alive").length;
    return h("section", {class: "verdict " + worst},
        icon(worst === "good" ? "good" : "bad"),
        h("div", null,
            h("h1", {tabindex: "-1"}, worst === "good" ? "Everything is healthy" : `${count(tones.length, "problem needs", "problems need")} attention`),
            h("p", null, `${count(alive, "host")} ${alive === 1 ? "runs" : "run"} ${count(run.reduce((sum, s) => sum + s.running, 0), "instance")} of ${
                count(run.length, "service")}.`)));
}

/** @param {Problem} p */
function card(p) {
    return h("li", {key: p.key, class: "problem-card " + p.tone}, icon(p.tone === "off" ? "off" : "bad"),
        h("div", {class: "told"}, h("p", {class: "what"}, p.what), p.why ? h("p", {class: "why"}, p.why) : null),
        h("div", {class: "buttons"}, p.mend));
}

/** @param {string} title @param {string} to @param {Array<{tone: import("./parts.js").Tone, word: string}>} states */
function tile(title, to, states) {
    /** @type {Map<string, {tone: import("./parts.js").Tone, word: string, n: number}>} */
    const by = new Map();
    for (const s of states) {
        const there = by.get(s.word) || {...s, n: 0};
        there.n++;
        by.set(s.word, there);
    }
    const all = [...by.values()].sort((a, b) => b.n - a.n);
    return link(to, [
        h("span", {class: "number"}, states.length.toLocaleString("en-GB")), h("span", {class: "title"}, title),
        h("span", {class: "bar", "aria-hidden": "true"}, all.map((s) => h("span", {key: s.word, class: s.tone, style: {"flex-grow": String(s.n)}}))),
        h("span", {class: "split"}, list(all.map((s) => `${s.n} ${s.word}`))),
    ], {class: "tile"});
}

/** @param {Command[]} commands */
function lastChanges(commands) {
    if (!commands.length)
        return empty("No changes yet. Start with ", h("code", null, "kith apply FILE"), ".");
    return h("ul", {class: "last"}, commands.slice(0, 8).map((c) => h("li", {key: c.id},
        h("span", null, commandState(c).tone === "bad" ? [state("bad", c.state), " "] : null, link("changes/" + c.id, said(saidOf(c)))),
        h("span", {class: "quiet"}, "by ", said(authorOf(c)), ", ", when(c.at)))));
}

/** @type {import("./app.js").Page} */
export function overview() {
    const services = useServices();
    const members = use("/members?full", (e) => e.what.startsWith("member") || e.what === "command");
    const commands = use("/commands", (e) => e.what === "command");
    if (!services.data || !members.data) {
        const waits = services.data ? members : services.resource;
        return {title: "Overview", content: [h("h1", {tabindex: "-1"}, "Overview"), missing(waits, openSignIn)]};
    }
    const done = commands.data || [];
    const failing = unhealthy(services.data);
    const problems = [...ofServices(failing.slice(0, SHOWN)), ...(services.whole ? ofNone(services.data) : []), ...ofHosts(members.data)];
    const tones = needAttention([...problems, ...failing.slice(SHOWN).map((s) => ({key: "service " + s.name, tone: serviceState(s).tone}))]);
    return {
        title: tones.length ? `${tones.length} to look at` : "Everything is healthy",
        content: [
            verdict(tones, services.data, members.data),
            problems.length ? h("ul", {class: "problems", "aria-label": "Problems"}, problems.map(card)) : null,
            failing.length > SHOWN ? h("p", null, link("services", count(failing.length - SHOWN, "more service is", "more services are") + " not healthy")) : null,
            h("div", {class: "tiles"},
                tile("services", "services", services.data.map(serviceState)),
                tile("hosts", "hosts", members.data.map((/** @type {Member} */ m) => hostState(m.state)))),
            alerts(),
            commands.error?.status === 403 ? null : panel("Last changes", lastChanges(done), link("changes", "All changes")),
        ],
    };
}

