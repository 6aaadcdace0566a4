/* One service: what runs of it, why, what it prints, and what it is meant to be. */
import {run, serviceActions} from "./actions.js";
import {advice} from "./advice.js";
import {change, get} from "./api.js";
import {charts} from "./charts.js";
import {passed, strip} from "./checks.js";
import {note} from "./dialog.js";
import {openEditor} from "./editor.js";
import {instanceState, isRun, runState, serviceState} from "./health.js";
import {ending, nextRun, useServices} from "./jobs.js";
import {logOf} from "./logs.js";
import {button, empty, heading, hostLink, link, missing, panel, said, serviceLink, state, when} from "./parts.js";
import {hostsOf} from "./series.js";
import {openSignIn} from "./sign.js";
import {allowed, draw, session, use} from "./state.js";
import {h} from "./view.js";
import {clock, count, list, span} from "./words.js";

/** @typedef {import("./health.js").Service} Service */
/** @typedef {import("./health.js").Instance} Instance */

const LOGS = 2; /* shown at first */
const HOSTS = 6; /* whose figures are shown */
const STEP = 60; /* instances */

let most = STEP;

/* ---- instances and their logs ---- */

/**
 * Which logs are shown, by the page's address.
 * @param {URLSearchParams} query
 * @param {Instance[]} instances
 */
function chosenLogs(query, instances) {
    const named = query.get("logs");
    if (named !== null)
        return new Set(named.split(",").filter(Boolean));
    const urgent = [...instances].sort((a, b) => Number(a.state === "running") - Number(b.state === "running"));
    return new Set(urgent.slice(0, LOGS).map((i) => i.slot));
}

/** @param {Set<string>} slots @param {string} slot */
function toggle(slots, slot) {
    const next = new Set(slots);
    if (!next.delete(slot))
        next.add(slot);
    history.replaceState(null, "", `${location.pathname}?logs=${[...next].join(",")}`);
    draw();
}

/** @param {Instance} i @param {Set<string>} slots @param {import("./checks.js").Passed | undefined} checks */
function instance(i, slots, checks) {
    const {tone, word} = instanceState(i);
    const ports = Object.entries(i.ports || {}).map(([name, port]) => `${name} ${i.addr}:${port}`);
    return h("li", {key: i.id, class: "instance"},
        h("div", {class: "instance-head"}, link(`services/${encodeURIComponent(i.service)}/${encodeURIComponent(i.slot)}`, `#${i.slot}`, {class: "name"}), state(tone, word), h("span", null, "on ", hostLink(i.node_name)),
            h("span", {class: "quiet"}, i.restarts ? count(i.restarts, "restart") + ", " : "", "since ", when(i.started)),
            h("label", {class: "check"}, h("input", {type: "checkbox", checked: slots.has(i.slot), onchange: () => toggle(slots, i.slot)}), "log")),
        ports.length ? h("p", {class: "mono quiet"}, ports.join(", ")) : null,
        i.reason && tone !== "good" ? h("p", null, said(i.reason)) : null,
        strip(checks, "in the last hour"));
}

/** @param {string} id of the instance @param {string} what it is called here @param {string} host */
export function log(id, what, host) {
    const shown = logOf(id);
    return h("section", {key: id, class: "log", "aria-label": `Log of ${what} on ${host}`},
        h("h3", null, `${what} on `, said(host)),
        shown.error ? missing(/** @type {any} */ (shown), openSignIn)
            : h("pre", {
                tabindex: "0", dir: "auto", made: (/** @type {any} */ pre) => {
                    if (!pre.read || pre.scrollHeight - pre.scrollTop - pre.clientHeight < pre.grew + 40)
                        pre.scrollTop = pre.scrollHeight;
                    pre.grew = pre.scrollHeight - (pre.was || 0);
                    pre.was = pre.scrollHeight;
                    pre.read = true;
                },
            }, shown.text || (shown.next < 0 ? "Loading…" : "It has printed nothing.")));
}

/** @param {Instance[]} instances @param {URLSearchParams} query */
function running(instances, query) {
    const slots = chosenLogs(query, instances);
    const shown = instances.filter((i) => slots.has(i.slot));
    const urgent = instances.length > STEP ? [...instances].sort((a, b) => Number(a.state === "running") - Number(b.state === "running")) : instances;
    const checks = instances.length ? passed(instances[0].service, hostsOf(instances, HOSTS), "*", "1h") : new Map();
    return [
        panel("Instances", instances.length ? h("ul", {class: "instances"}, urgent.slice(0, most).map((i) => instance(i, slots, checks.get(i.slot))))
            : empty("No instances are running."), instances.length > most ? button(`Show more of ${instances.length}`, () => {
            most += STEP;
            draw();
        }) : null),
        shown.length ? panel("Logs", h("div", {class: "logs"}, shown.map((i) => log(i.id, `#${i.slot}`, i.node_name)))) : null,
    ];
}

/* ---- the runs of a job ---- */

/** @param {string} name @param {URLSearchParams} query */
function runs(name, query) {
    /** @type {import("./health.js").Run[]} */
    const all = (use(`/jobs/${encodeURIComponent(name)}`, (e) => e.subject === name || e.what.startsWith("member")).data || []).filter((/** @type {any} */ r) => r.id);
    const shown = all.find((r) => r.id === query.get("logs")) || all[0];
    return [
        panel("Runs", all.length ? h("ul", {class: "last parts"}, all.map((r) => h("li", {key: r.id},
            h("span", null, r.last ? when(r.last) : null, " on ", hostLink(r.host || "")), state(runState(r).tone, runState(r).word),
            h("span", {class: "why"}, ending(r), " ", link(`services/${encodeURIComponent(name)}?logs=${r.id}`, "log", {"aria-current": r === shown ? "true" : undefined})))))
            : empty("It has not run yet.")),
        shown?.id ? panel("Log", log(shown.id, `the run of ${shown.last ? clock(Date.parse(shown.last)) : "now"}`, shown.host || "")) : null,
    ];
}

/* ---- why ---- */

/** @param {string} name @param {boolean} opens */
function why(name, opens) {
    const lines = use(`/why/${encodeURIComponent(name)}`, (e) => e.subject === name || e.what.startsWith("member")).data?.lines || [];
    return lines.length ? h("details", {class: "panel", open: opens}, h("summary", null, h("h2", null, "Explanation")),
        h("ul", {class: "reasons"}, lines.map((/** @type {string} */ line) => h("li", {class: line.startsWith("  ") ? "deeper" : ""}, said(line.trim()))))) : null;
}

/* ---- versions ---- */

/** @param {any} rollout */
function versions(rollout) {
    if (!rollout?.versions?.length)
        return null;
    const words = /** @type {Record<string, string>} */ ({open: "not proven yet", good: "was healthy everywhere", bad: "did not become healthy"});
    return panel("Versions", [
        rollout.settled ? null : h("p", null, `${rollout.changed} of ${rollout.wanted} run the new version. `, said(rollout.waits || "")),
        rollout.back ? h("p", null, said(rollout.back)) : null,
        h("ul", {class: "last"}, rollout.versions.map((/** @type {any} */ v) => h("li", {key: v.id},
            h("span", null, v.runs ? h("strong", null, "runs now") : "before", ", ", words[v.state] || v.state, v.why ? [": ", said(v.why)] : null),
            h("span", {class: "quiet"}, when(v.at))))),
    ]);
}

/* ---- checks ---- */

/**
 * How a check went, as `kith instance check` tells it.
 * @param {{instance: string, node_name: string, ok: boolean | null, took_ms: number | null, output: string, problem: string}} r
 */
function result(r) {
    return h("li", {key: r.instance}, r.ok === null ? state("wait", "not run") : r.ok ? state("good", "passing") : state("bad", "failing"),
        " on ", said(r.node_name), r.took_ms === null ? null : ` in ${r.took_ms} ms`, r.problem || r.output ? [": ", said(r.problem || r.output, "lines")] : null,
        h("div", {class: "mono quiet"}, r.instance));
}

/** @param {string} path of a service or an instance */
export async function checkNow(path) {
    if (session.needed && !session.signed_in) {
        openSignIn(() => void checkNow(path));
        return;
    }
    const key = note("wait", "Running the checks …");
    try {
        const results = [await change("POST", path + "/check")].flat();
        note(results.every((r) => r.ok) ? "good" : "bad", results.length ? h("ul", null, results.map(result)) : "There is nothing to check.", key);
    } catch (error) {
        note("bad", said(/** @type {Error} */ (error).message), key);
    }
}

/* ---- the specification ---- */

/**
 * A file of another name is another service: this one stays as it is.
 * @param {string} name @param {string} text
 */
async function askOfNames(name, text) {
    const [{services}, known] = await Promise.all([change("POST", "/validate", text), get("/services")]);
    const others = services.filter((/** @type {string} */ each) => each !== name);
    if (!others.length)
        return undefined;
    const there = others.filter((/** @type {string} */ each) => known.some((/** @type {Service} */ s) => s.name === each));
    const fresh = others.filter((/** @type {string} */ each) => !there.includes(each));
    return {
        says: ["A service's name cannot be changed. ", fresh.length ? ["This creates ", said(list(fresh)), " as an additional service. "] : null,
            there.length ? ["This changes ", said(list(there)), ", which is another service. "] : null,
            services.includes(name) ? null : [said(name), " keeps running unchanged until you stop and remove it."]],
        does: `${fresh.length ? "Create" : "Change"} ${list(fresh.length ? fresh : there)}`,
    };
}

/** @param {string} name @param {string} file */
function edit(name, file) {
    openEditor({
        title: `Change ${name}`, label: "Service file", file,
        does: "A change of program, environment or port replaces one instance at a time, and is rolled back automatically if it does not become healthy.",
        apply: async (text, agreed) => {
            const question = agreed ? undefined : await askOfNames(name, text);
            if (!question)
                await run("PUT", "/services", text);
            return question;
        },
    });
}

/** @param {Service} s */
function specification(s) {
    const file = use(`/services/${encodeURIComponent(s.name)}/file`, (e) => e.subject === s.name && !e.what.startsWith("instance"));
    if (typeof file.data !== "string")
        return panel("Specification", missing(file, openSignIn));
    return panel("Specification", h("pre", {class: "file", tabindex: "0"}, file.data),
        allowed("run", "service:" + s.name) ? button("Change", () => edit(s.name, file.data)) : null);
}

/* ---- endpoints ---- */

/** @param {string} name */
function endpoints(name) {
    /** @type {any[]} */
    const all = use(`/services/${encodeURIComponent(name)}/endpoints`, (e) => e.subject === name).data || [];
    return panel("Endpoints", all.length ? h("ul", {class: "last parts"}, all.map((e) => h("li", {key: `${e.instance} ${e.port_name}`},
        h("span", {class: "mono"}, said(`${e.addr}:${e.port}`), e.port_name ? [" ", said(e.port_name)] : null),
        h("span", null, state(e.health === "passing" ? "good" : e.health === "warning" ? "wait" : "bad", e.health)),
        e.output ? h("span", {class: "why"}, said(e.output)) : null))) : empty("It has no endpoints now."));
}

/* ---- the mesh ---- */

/** @param {number} us */
const took = (us) => us >= 10000 ? `${Math.round(us / 1000)} ms` : `${(us / 1000).toFixed(1)} ms`;

/** @param {any} e an endpoint @param {number} all the weights of all */
function share(e, all) {
    if (e.out_ms)
        return state("bad", `ejected for ${span(e.out_ms)} after errors`);
    return [e.weight ? `${Math.round(100 * e.weight / all)} % of all` : "nothing new", e.latency_us ? `, takes ${took(e.latency_us)}` : null,
        e.limit ? `, at most ${e.limit} in flight` : null];
}

/**
 * What the host that is asked makes of its endpoints.
 * @param {string} name
 */
function mesh(name) {
    const m = use(`/services/${encodeURIComponent(name)}`, (e) => e.subject === name, 5000).data?.mesh;
    if (!m)
        return null;
    /** @type {any[]} */
    const each = m.endpoints || [];
    const all = each.reduce((sum, e) => sum + e.weight, 0) || 1;
    return panel("Mesh", [
        h("p", null, "On this host it is reached at ", h("span", {class: "mono"}, m.address), ".", m.requests ? ` ${count(m.requests, "request")}, ${count(m.errors, "error")}` : null,
            m.p50_us ? `; p50 ${took(m.p50_us)}, p99 ${took(m.p99_us)}` : null, m.requests ? "." : null),
        [m.problem, m.withdrawn, m.falls_back && "Its fallback is serving requests.", m.panic && "So many endpoints fail that none is ejected."].filter(Boolean).map((text) => h("p", null, said(text))),
        h("ul", {class: "last"}, each.map((e) => h("li", {key: e.instance}, h("span", {class: "mono"}, said(`${e.addr}:${e.port}`)), h("span", null, share(e, all))))),
    ]);
}

/* ---- the page ---- */

/** @param {string} name @param {Instance[]} instances */
function figures(name, instances) {
    const commands = use("/commands", (e) => e.what === "command").data || [];
    const changes = commands.filter((/** @type {any} */ c) => (c.args.service || "").split(", ").includes(name)).map((/** @type {any} */ c) => Date.parse(c.at));
    const places = new Map(instances.map((i) => [i.slot, i.node_name]));
    const slot = (/** @type {string} */ series) => {
        const which = series.split("/")[2];
        return `#${which} ${places.has(which) ? "on " + places.get(which) : "before"}`;
    };
    const own = ["cpu", "memory", "check_latency", "requests", "errors", "latency_p95", "connections", "store"].map((figure) => `instance/${name}/*/${figure}`);
    return charts([{series: [`service/${name}/*`]}, ...hostsOf(instances, HOSTS).map((node) => ({node, series: own}))], [
        {title: "Instances", of: /^service.*(healthy|wanted)$/, name: (s) => s.split("/")[2]},
        {title: "Processor", of: /\/cpu$/, name: slot},
        {title: "Memory", of: /\/memory$/, name: slot},
        {title: "Checks take", of: /\/check_latency$/, name: slot},
        {title: "Requests a second", of: /\/requests$/, name: slot},
        {title: "Errors", of: /\/errors$/, name: slot},
        {title: "95 % are answered within", of: /\/latency_p95$/, name: slot},
        {title: "Connections", of: /\/connections$/, name: slot},
        {title: "Messages on disk", of: /\/store$/, name: slot},
    ], changes);
}

/** @type {import("./app.js").Page} */
export function page([name], query) {
    const all = useServices((e) => e.subject === name || !/^(instance|changed)/.test(e.what));
    /** @type {Service | undefined} */
    const s = (all.data || []).find((/** @type {Service} */ each) => each.name === name);
    if (!s) {
        return {title: name, content: [heading(name), all.data ? empty("There is no service of this name. ", link("services", "All services")) : missing(all.resource, openSignIn)]};
    }
    const {tone, word} = serviceState(s);
    const head = heading(name, [state(tone, word), isRun(s) && allowed("run", "service:" + name) ? serviceActions(s).map((a) => button(a.name, () => void a.does(), a.name === "Remove" ? {class: "plain"} : {})) : null]);
    const alarm = s.problem ? h("p", {class: "banner"}, said(s.problem)) : null;
    if (!isRun(s))
        return {title: name, content: [head, alarm, h("p", {class: "quiet"}, "It is registered here, and not run by Kith."), endpoints(name)]};

    const instances = use(`/instances?service=${encodeURIComponent(name)}`, (e) => e.subject === name || e.what.startsWith("member"));
    const rollout = use(`/services/${encodeURIComponent(name)}/rollout`, (e) => e.subject === name).data;
    const needs = (use("/graph", (e) => !e.what.startsWith("instance")).data?.edges || []).filter((/** @type {any} */ e) => e.from === name || e.to === name);
    const linked = (/** @type {string} */ side, /** @type {string} */ other) => needs.filter((/** @type {any} */ e) => e[side] === name).map((/** @type {any} */ e, /** @type {number} */ i) =>
        [i ? ", " : "", serviceLink(e[other])]);
    const uses = linked("from", "to");
    const used = linked("to", "from");
    return {
        title: name,
        content: [
            head, alarm,
            h("p", {class: "facts"}, s.job ? ["runs ", said(s.job.when), " · ", nextRun(s.job)] : s.every_host ? "one on each host" : `${s.healthy} of ${s.count} healthy`,
                " · ", link(`logs?services=${encodeURIComponent(name)}`, "Search its logs"), uses.length ? [" · needs ", uses] : null, used.length ? [" · needed by ", used] : null,
                s.job || !allowed("write", "service:" + name) ? null : [" · ", button("Run its checks now", () => void checkNow(`/services/${encodeURIComponent(name)}`), {class: "plain"})]),
            s.job ? runs(name, query) : instances.data ? running(instances.data, query) : missing(instances, openSignIn),
            why(name, !s.job && tone !== "good" && tone !== "off"),
            s.job ? null : figures(name, instances.data || []),
            h("div", {class: "two"}, h("div", null, specification(s), s.job ? null : advice(s, instances.data || [])), h("div", null, versions(rollout), s.job ? null : endpoints(name), s.job ? null : mesh(name))),
        ],
    };
}
