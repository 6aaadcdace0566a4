/* What can be done, each with what it will do said before. */
import {change, get} from "./api.js";
import {note, openDialog} from "./dialog.js";
import {button, link, said} from "./parts.js";
import {openSignIn} from "./sign.js";
import {session, touchAll} from "./state.js";
import {h} from "./view.js";
import {clock, count, list} from "./words.js";

/** @typedef {import("./health.js").Service} Service */
/** @typedef {import("./health.js").Instance} Instance */
/** @typedef {import("./health.js").Member} Member */

/** What waits for a command is asked so often: the stream of events is there for all else. */
const FOLLOW = "30s";

/**
 * Does it, and tells how it goes on until the peer says that it is over.
 * @param {string} method @param {string} path @param {any} [body]
 */
export async function run(method, path, body) {
    const {command, text} = await change(method, path, body);
    const key = note("wait", [said(text || "taken"), " …"]);
    touchAll();
    if (command)
        void follow(command, text, key);
    return command;
}

/**
 * For work that has no form to show its error in.
 * @param {Promise<unknown>} work
 */
export function reportingErrors(work) {
    work.catch((error) => note("bad", said(error.message, "lines")));
}

/** @param {string} id @param {string} text @param {number} key */
async function follow(id, text, key) {
    const to = link("changes/" + id, "see");
    for (let turn = 0; turn < 20; turn++) {
        try {
            const command = await get(`/commands/${id}?wait=${FOLLOW}`);
            touchAll();
            if (command.state === "done") {
                note("good", [said(text), ": done. ", to], key);
                return;
            }
            if (command.state !== "proposed" && command.state !== "accepted" && command.state !== "running") {
                const why = command.history[command.history.length - 1]?.why;
                note("bad", [said(text), `: ${command.state}. `, said(why || ""), " ", to], key);
                return;
            }
        } catch {
            break;
        }
    }
    note("wait", [said(text), ": in progress. ", to], key);
}

/**
 * Asks whether to do it. `does` is what the button says.
 * @param {{title: string, preview: () => import("./view.js").Child[], does: string | (() => string), danger?: boolean | (() => boolean),
 *     field?: (redraw: () => void) => import("./view.js").Child, run: () => Promise<any>}} what
 */
export function confirm(what) {
    if (session.needed && !session.signed_in) {
        openSignIn(() => confirm(what));
        return;
    }
    let problem = "";
    let busy = false;
    const does = () => typeof what.does === "string" ? what.does : what.does();
    const danger = () => typeof what.danger === "function" ? what.danger() : what.danger;
    openDialog(what.title, (redraw, close) => h("form", {
        onsubmit: async (/** @type {SubmitEvent} */ event) => {
            event.preventDefault();
            busy = true;
            redraw();
            try {
                await what.run();
                close();
                return;
            } catch (error) {
                problem = /** @type {Error} */ (error).message;
            }
            busy = false;
            redraw();
        },
    },
    what.field?.(redraw),
    h("h3", null, "What this does"),
    h("ul", {class: "preview", "aria-live": "polite"}, what.preview().flat().filter(Boolean).map((line) => h("li", null, line))),
    h("p", {class: "problem", role: "alert"}, said(problem, "lines")),
    h("div", {class: "buttons"}, button("Cancel", close),
        h("button", {type: "submit", class: danger() ? "main danger" : "main", disabled: busy, autofocus: !what.field}, does()))));
}

/**
 * Those that need it, directly or by others.
 * @param {{edges: Array<{from: string, to: string, kind: string}>} | null} graph
 * @param {string} name
 */
export function dependents(graph, name) {
    /** @type {Set<string>} */
    const found = new Set();
    /** @type {Map<string, string[]>} */
    const needed = new Map();
    for (const {from, to, kind} of graph?.edges || []) {
        if (kind === "needs")
            needed.set(to, [...needed.get(to) || [], from]);
    }
    const rest = [name];
    for (let at = rest.pop(); at !== undefined; at = rest.pop()) {
        for (const each of needed.get(at) || []) {
            if (!found.has(each)) {
                found.add(each);
                rest.push(each);
            }
        }
    }
    return [...found].sort();
}

/** @param {string} name */
const at = (name) => `/services/${encodeURIComponent(name)}`;

/** @param {Service} s */
async function around(s) {
    const [graph, instances] = await Promise.all([
        get("/graph").catch(() => null), get(`/instances?service=${encodeURIComponent(s.name)}`).catch(() => []),
    ]);
    return {needed: dependents(graph, s.name), instances: /** @type {Instance[]} */ (instances)};
}

/** @param {Instance[]} instances */
function where(instances) {
    return list([...new Set(instances.map((i) => i.node_name))]);
}

/** @param {string[]} needed @param {string} what */
function others(needed, what) {
    return needed.length ? `${list(needed)} ${needed.length === 1 ? "needs" : "need"} it${what}` : "No other service needs it.";
}

/** @param {Service} s */
export async function scale(s) {
    const {needed} = await around(s);
    let text = String(s.count); /* as typed: an empty field is no 0, and the browser does not send it */
    const wanted = () => text === "" ? s.count : Number(text);
    const ends = () => text !== "" && wanted() === 0 && s.count > 0;
    const step = (/** @type {number} */ by) => {
        text = String(Math.max(0, wanted() + by));
    };
    confirm({
        title: `Scale ${s.name}`,
        does: () => ends() ? s.count === 1 ? "Stop its only instance" : `Stop all ${s.count} instances` : text === "" ? "Scale" : `Scale to ${wanted()}`,
        danger: ends,
        field: (redraw) => h("div", {class: "stepper"},
            h("label", {for: "count"}, "Instances"),
            button("−", () => {
                step(-1);
                redraw();
            }, {"aria-label": "One fewer"}),
            h("input", {
                id: "count", type: "number", min: 0, max: 10000, required: true, value: text, autofocus: true,
                oninput: (/** @type {InputEvent} */ event) => {
                    text = /** @type {HTMLInputElement} */ (event.target).value;
                    redraw();
                },
            }),
            button("+", () => {
                step(1);
                redraw();
            }, {"aria-label": "One more"})),
        preview: () => text === "" ? ["Enter the number of instances."] : [
            wanted() === s.count ? `It stays at ${count(s.count, "instance")}.` : null,
            wanted() > s.count ? `${count(wanted() - s.count, "more instance starts", "more instances start")}, on the hosts with the most free capacity.` : null,
            wanted() < s.count ? `${count(s.count - wanted(), "instance stops", "instances stop")}, unhealthy ones first.` : null,
            wanted() === 0 ? others(needed, " and will not find it any more.") : null,
        ],
        run: () => run("POST", at(s.name) + "/scale", {count: wanted()}),
    });
}

/** @param {Service} s a job */
export function runNow(s) {
    confirm({
        title: `Run ${s.name} now`,
        does: "Run now",
        preview: () => ["One run starts on the host with the most free capacity. The schedule does not change.", s.job?.result === "runs" ? "It is already running, so a second run will be refused." : null],
        run: async () => {
            const {id} = await change("POST", `/jobs/${encodeURIComponent(s.name)}/run`);
            note("good", [said(s.name), " runs. ", link(`services/${encodeURIComponent(s.name)}?logs=${id}`, "see")]);
            touchAll();
        },
    });
}

/** @param {Service} s */
export async function restart(s) {
    const {instances} = await around(s);
    confirm({
        title: `Restart ${s.name}`,
        does: "Restart",
        preview: () => [
            `${count(instances.length, "instance restarts", "instances restart")}, one after the other, on ${where(instances)}.`,
            instances.length > 1 ? "Each restart waits until the healthy count has recovered." : "With one instance there may be a short outage.",
        ],
        run: () => run("POST", at(s.name) + "/restart"),
    });
}

/** @param {Service} s */
export async function stop(s) {
    const {needed, instances} = await around(s);
    confirm({
        title: `Stop ${s.name}`,
        does: "Stop",
        danger: true,
        preview: () => [
            instances.length ? `${count(instances.length, "instance stops", "instances stop")}, on ${where(instances)}.` : "No instances are running.",
            others(needed, ": their new instances wait until it runs again."),
            "The service is kept, and can be started again.",
        ],
        run: () => run("POST", at(s.name) + "/stop"),
    });
}

/** @param {Service} s */
export function start(s) {
    confirm({
        title: `Start ${s.name}`,
        does: "Start",
        preview: () => [s.every_host ? "One instance starts on each host." : `${count(s.count, "instance starts", "instances start")}.`],
        run: () => run("POST", at(s.name) + "/start"),
    });
}

/** @param {Service} s */
export async function rollBack(s) {
    const rollout = await get(at(s.name) + "/rollout").catch(() => null);
    const versions = /** @type {Array<{at: string, runs: boolean}>} */ (rollout?.versions || []);
    const runs = versions.find((v) => v.runs);
    const all = versions.length ? `Known versions: ${versions.map((v) => clock(Date.parse(v.at)) + (v.runs ? " (runs now)" : "")).join("; ")}.` : null;
    confirm({
        title: `Roll ${s.name} back`,
        does: rollout?.back ? "Keep this version" : "Roll back",
        preview: () => rollout?.back ? [
            h("span", null, "It was already rolled back automatically, because the newest version did not become healthy: ", said(rollout.back)),
            `This confirms the version that runs now${runs ? `, of ${clock(Date.parse(runs.at))}` : ""}: nothing restarts.`,
            versions.some((v) => runs && v.at < runs.at) ? "Another rollback goes one version further back." : "There is no version before that one.", all,
        ] : [
            versions.length < 2 ? "This host knows no previous version." : "The previous version runs again.",
            "Instances are replaced one at a time; their number does not change.",
            "Another rollback restores the current version.", all,
        ],
        run: () => run("POST", at(s.name) + "/rollback"),
    });
}

/** @param {Service} s */
export async function remove(s) {
    const {needed, instances} = await around(s);
    confirm({
        title: `Remove ${s.name}`,
        does: "Remove",
        danger: true,
        preview: () => [
            `${count(instances.length, "instance stops", "instances stop")}, and the service is removed with its specification.`,
            others(needed, ": the removal may be refused for that reason."),
        ],
        run: () => run("DELETE", at(s.name)),
    });
}

/** @param {Member} m */
export async function drain(m) {
    const [instances, services] = await Promise.all([get("/instances"), get("/services")]);
    const here = instances.filter((/** @type {Instance} */ i) => i.node === m.id);
    const every = new Set(services.filter((/** @type {Service} */ s) => s.every_host).map((/** @type {Service} */ s) => s.name));
    const moves = here.filter((/** @type {Instance} */ i) => !every.has(i.service));
    const stays = here.filter((/** @type {Instance} */ i) => every.has(i.service));
    confirm({
        title: `Drain ${m.name}`,
        does: "Drain",
        preview: () => [
            moves.length ? `${count(moves.length, "instance moves", "instances move")} to other hosts, with ${moves.length === 1 ? "its" : "their"} data: ` +
                `${list(moves.map((/** @type {Instance} */ i) => `${i.service}/${i.slot}`), 12)}.` : "Nothing has to move.",
            stays.length ? `${list(stays.map((/** @type {Instance} */ i) => i.service))} runs on every host, and stays.` : null,
            "Nothing new is scheduled here until the host is undrained.",
        ],
        run: () => run("POST", `/members/${m.id}/drain`),
    });
}

/** @param {Member} m */
export function undrain(m) {
    confirm({
        title: `Undrain ${m.name}`,
        does: "Undrain",
        preview: () => ["New instances may be placed here.", "Instances that have moved stay where they are."],
        run: () => run("POST", `/members/${m.id}/undrain`),
    });
}

/** @param {Member} m */
export function forget(m) {
    confirm({
        title: `Forget ${m.name}`,
        does: "Forget",
        danger: true,
        preview: () => ["The host is removed from the cluster. If it comes back, it joins as a new host.", "Do this when it will not come back."],
        run: () => run("DELETE", `/members/${m.id}`),
    });
}

/**
 * A menu of all that can be done with a service.
 * @param {Service} s
 */
export function serviceActions(s) {
    const running = s.desired === "running";
    return [
        {name: "Run now", does: () => runNow(s), fits: running && s.job !== undefined},
        {name: "Scale", does: () => scale(s), fits: running && !s.every_host && !s.job},
        {name: "Restart", does: () => restart(s), fits: running && !s.job},
        {name: "Roll back", does: () => rollBack(s), fits: running},
        {name: "Start", does: () => start(s), fits: !running},
        {name: "Stop", does: () => stop(s), fits: running},
        {name: "Remove", does: () => remove(s), fits: !running},
    ].filter((action) => action.fits);
}

/** @param {Service} s */
export function openMenu(s) {
    openDialog(s.name, (_, close) => h("div", {class: "menu"},
        serviceActions(s).map((action) => button(action.name, () => {
            close();
            void action.does();
        })),
        button("Close", close, {class: "plain"})));
}
