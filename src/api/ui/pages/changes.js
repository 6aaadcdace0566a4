/* What was changed, by whom and why; what followed from it; and the way back. */
import {drain, rollBack, run, start, stop, undrain, confirm} from "./actions.js";
import {get} from "./api.js";
import {changeTitles} from "./change-titles.js";
import {note} from "./dialog.js";
import {authorOf, commandState, saidOf} from "./health.js";
import {button, empty, heading, link, missing, panel, said, state, when} from "./parts.js";
import {filter} from "./services.js";
import {openSignIn} from "./sign.js";
import {session, use} from "./state.js";
import {h} from "./view.js";
import {clock, count} from "./words.js";

/** @typedef {import("./health.js").Command} Command */
/** @typedef {{position: number, at: string, what: string, subject: string, text: string}} Event */

const SHOWN = 200;

/** @param {string} name @param {(s: any) => any} does */
async function withService(name, does) {
    try {
        await does((await get("/services")).find((/** @type {any} */ s) => s.name === name) || Promise.reject(new Error(`there is no service ${name} any more`)));
    } catch (error) {
        note("bad", said(/** @type {Error} */ (error).message));
    }
}

/** @param {string} name @param {(m: any) => any} does */
async function withHost(name, does) {
    const found = (await get("/members")).find((/** @type {any} */ m) => m.name === name || m.id === name);
    if (found)
        await does(found);
    else
        note("bad", ["There is no host ", said(name), " any more."]);
}

/**
 * How it is undone; null: it is not.
 * @param {Command} c
 * @returns {(() => void) | null}
 */
function undoing(c) {
    const service = c.args.service || "";
    const from = /: from (\d+) to \d+/.exec(saidOf(c));
    if (commandState(c).tone === "bad" || c.state === "proposed")
        return null;
    if (c.kind === "scale" && from) {
        return () => confirm({
            title: `Scale ${service} back`, does: "Scale back", preview: () => [`It has ${count(Number(from[1]), "instance")} again.`],
            run: () => run("POST", `/services/${encodeURIComponent(service)}/scale`, {count: Number(from[1])}),
        });
    }
    if (c.kind === "stop")
        return () => void withService(service, start);
    if (c.kind === "start")
        return () => void withService(service, stop);
    /* Not a rollback, which would leave the count as the apply has set it. */
    if (c.kind === "apply" && service && !service.includes(",") && !/\b(created|unchanged) /.test(saidOf(c))) {
        return () => confirm({
            title: `Undo the change of ${service}`, does: "Undo", preview: () => ["Its version and count return to what they were before this change."],
            run: () => run("POST", `/commands/${c.id}/undo`),
        });
    }
    if (c.kind === "rollback")
        return () => void withService(service, rollBack);
    if (c.kind === "drain")
        return () => void withHost(c.args.node, undrain);
    if (c.kind === "undrain")
        return () => void withHost(c.args.node, drain);
    return null;
}

/** @param {Command} c @param {Command | undefined} next what changed the same thing since: only the last change is undone simply */
function undo(c, next) {
    const does = next ? null : undoing(c);
    return does ? button("Undo", does) : null;
}

/** @param {Command} c */
function about(c) {
    return ["drain", "undrain"].includes(c.kind) ? ["host " + c.args.node] : (c.args.service || c.id).split(", ").map((name) => "service " + name);
}

/**
 * Of each change the next one that took effect and was about the same thing.
 * @param {Command[]} commands all, the newest first
 */
function followers(commands) {
    /** @type {Map<string, Command>} */
    const last = new Map();
    /** @type {Map<string, Command>} */
    const found = new Map();
    for (const c of commands) {
        const next = about(c).map((thing) => last.get(thing)).filter((each) => each !== undefined).pop();
        if (next)
            found.set(c.id, next);
        if (commandState(c).tone === "bad")
            continue;
        about(c).forEach((thing) => last.set(thing, c));
        if (c.kind === "undo")
            found.set(c.args.command, c);
    }
    return found;
}

/** @param {Command[]} commands those that are shown @param {Map<string, Command>} next */
function list(commands, next) {
    const titled = changeTitles(commands.slice(0, SHOWN));
    let day = "";
    return h("ol", {class: "timeline"}, commands.slice(0, SHOWN).map((c) => {
        const date = clock(Date.parse(c.at)).split(",")[0];
        const head = date === day ? null : h("li", {key: date, class: "day"}, h("h2", null, date));
        day = date;
        return [head, h("li", {key: c.id, class: "change"},
            h("span", {class: "quiet hour"}, clock(Date.parse(c.at)).split(", ")[1]),
            h("span", {class: "told"}, link("changes/" + c.id, said(titled(c).title)), h("span", {class: "quiet"}, " by ", said(titled(c).author))),
            h("span", {class: "buttons"}, c.state === "done" ? null : state(commandState(c).tone, c.state), undo(c, next.get(c.id))))];
    }));
}

/**
 * @typedef {{id: string, table: string, about: string, lost: string, lost_by: string, lost_at: string, held: string, held_by: string, held_at: string,
 *     can_undo: boolean}} Conflict
 */

/** @param {Conflict} c */
function conflict(c) {
    const at = (/** @type {string} */ time) => clock(Date.parse(time));
    return h("li", {key: c.id},
        h("span", null, h("strong", null, said(c.about)), ": ", said(c.held), " (", said(c.held_by), ", ", at(c.held_at), ") is in effect; ",
            said(c.lost), " (", said(c.lost_by), ", ", at(c.lost_at), ") was discarded."),
        c.can_undo ? button("Use discarded change", () => confirm({
            title: `Use the discarded change to ${c.about}`, does: "Use discarded change",
            preview: () => [h("span", null, said(c.lost), " is in effect again, in place of ", said(c.held), ".")],
            run: () => run("POST", `/conflicts/${c.id}/undo`),
        }), {"aria-label": `Use discarded change: ${c.about}, ${c.lost}`}) : null);
}

/** @param {Conflict[]} conflicts */
function twice(conflicts) {
    return conflicts.length ? panel("Conflicting changes", [
        h("p", {class: "quiet"}, "Two hosts changed the same thing while they could not reach each other. The later change wins."),
        h("ul", {class: "last"}, conflicts.map(conflict)),
        h("p", {class: "quiet"}, "These are the conflicts that ", said(session.name || "this host"), " detected in the last day. Another host may have detected others: see its own dashboard."),
    ]) : null;
}

/** @param {Event[]} events */
function happened(events) {
    return events.length ? h("ul", {class: "events"}, events.map((e) => h("li", {key: e.position},
        h("span", {class: "quiet hour"}, clock(Date.parse(e.at)).split(", ")[1]), h("span", {class: "what-of"}, e.what), h("span", {class: "told"}, said(e.subject), ": ", said(e.text)))))
        : empty("No events are left for it: a host keeps only its latest events.");
}

/** @param {string} id @param {Command[]} commands */
function one(id, commands) {
    const c = commands.find((each) => each.id === id);
    if (!c)
        return {title: "Change", content: [heading("Change"), empty("This host has no record of it. ", link("changes", "All changes"))]};
    /** @type {Event[]} */
    const events = use("/events").data || [];
    const names = [...(c.args.service || "").split(", "), c.args.node].filter(Boolean);
    const begin = Date.parse(c.at);
    const next = followers(commands).get(id);
    const end = next ? Date.parse(next.at) : begin + 600000;
    const after = events.filter((e) => names.includes(e.subject) && Date.parse(e.at) >= begin && Date.parse(e.at) < end);
    return {
        title: saidOf(c),
        content: [
            heading(saidOf(c), [state(commandState(c).tone, c.state), undo(c, next)]),
            h("p", {class: "facts"}, c.kind, " by ", said(authorOf(c)), ", ", when(c.at), next ? [", followed by ", link("changes/" + next.id, said(saidOf(next)))] : null, c.cause ? [", caused by ", link("changes/" + c.cause, "another change")] : null),
            panel("Progress", h("ul", {class: "last"}, c.history.map((step) => h("li", {key: step.state},
                h("span", null, h("strong", null, step.state), step.why ? [": ", said(step.why)] : null),
                h("span", {class: "quiet"}, "on ", said(step.node_name), ", ", clock(Date.parse(step.at))))))),
            panel("What followed", happened(after.slice(0, SHOWN))),
        ],
    };
}

/** @type {import("./app.js").Page} */
export function page([id], query) {
    const all = use("/commands", (e) => e.what === "command");
    if (!all.data)
        return {title: "Changes", content: [heading("Changes"), missing(all, openSignIn)]};
    if (id)
        return one(id, all.data);
    const text = query.get("q") || "";
    const words = text.toLowerCase().split(/\s+/).filter(Boolean);
    const found = all.data.filter((/** @type {Command} */ c) => {
        const says = `${saidOf(c)} ${c.kind} ${authorOf(c)} ${Object.values(c.args).join(" ")}`.toLowerCase();
        return words.every((word) => says.includes(word));
    });
    return {
        title: "Changes",
        content: [
            heading("Changes", h("span", {class: "quiet", role: "status"}, count(found.length, "change"))),
            filter("Find a change", text),
            twice(use("/conflicts", (e) => e.what === "command" || e.what === "conflict").data || []),
            found.length ? panel("", list(found, followers(all.data)), null, "headless") : empty(words.length ? ["No change matches ", said(text), "."] : "No changes yet."),
        ],
    };
}
