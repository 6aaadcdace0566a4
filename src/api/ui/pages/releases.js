/* A stack's releases: their progress, why one failed, what each changed, and rollback. */
import {confirm, reportingErrors, run} from "./actions.js";
import {get} from "./api.js";
import {go} from "./app.js";
import {searchLogs} from "./log-search.js";
import {withoutColours} from "./logs.js";
import {button, checkbox, empty, link, missing, panel, said, sheet, state, when} from "./parts.js";
import {openSignIn} from "./sign.js";
import {EVERY_MS, stackPath} from "./stacks.js";
import {allowed, draw, session, use} from "./state.js";
import {h} from "./view.js";
import {list} from "./words.js";

/**
 * @typedef {{name: string, service: string, role: string, changed: boolean, version: string, image: string, digest: string, replicas: number}} Part
 * @typedef {{release: string, id: string, state: string, created: string, ended: string | null, by: string, commit: string,
 *     description: string, drift: string[], failure: string, services: Part[],
 *     changes: {service: string, changes: string[]}[], omitted_changes: number}} Release
 * @typedef {import("./stacks.js").Stack} Stack
 */

const PROGRESS_MS = 1000;
const OUTPUT_LINES = 40;
const CHANGES_IN_LIST = 4;
/** @type {Record<string, import("./parts.js").Tone>} */
const TONES = {live: "good", replaced: "off", superseded: "off", cancelled: "off", failing: "bad", failed: "bad"};

const releaseState = (/** @type {Release} */ r) => state(TONES[r.state] || "wait", r.state);
const inProgress = (/** @type {Release} */ r) => ["migrating", "rolling", "failing"].includes(r.state);
const hasSucceeded = (/** @type {Release} */ r) => ["live", "replaced"].includes(r.state);
/** @param {Stack} stack @param {Release} r */
const releasePath = (stack, r) => `${stackPath(stack.name)}/releases/${r.release}`;

let progressTimer = 0;

/**
 * Not every step of a release is an event, so one in progress is polled.
 * @param {Stack} stack
 */
function useReleases(stack) {
    const all = use(`/${stackPath(stack.name)}/releases`, undefined, PROGRESS_MS);
    clearTimeout(progressTimer);
    if (all.data?.some(inProgress))
        progressTimer = window.setTimeout(draw, PROGRESS_MS);
    return all;
}

/** @param {Part | undefined} from @param {Part | undefined} to */
function describeChange(from, to) {
    if (!from || !to)
        return to ? "added" : "not in this release";
    return [
        from.image !== to.image ? `image ${from.image} → ${to.image}` : from.digest !== to.digest && `image ${from.digest.slice(7, 19)} → ${to.digest.slice(7, 19)}`,
        from.replicas !== to.replicas && `replicas ${from.replicas} → ${to.replicas}`,
    ].filter(Boolean).join(", ") || (from.version === to.version ? "unchanged" : "settings or variables changed");
}

/** @param {Release | undefined} from @param {Release} to */
function differences(from, to) {
    const [before, after] = [from, to].map((r) => new Map(r?.services.filter((s) => s.role !== "removed").map((s) => [s.name, s])));
    return [...new Set([...after.keys(), ...before.keys()])].map((name) => ({name, text: describeChange(before.get(name), after.get(name))}));
}

/**
 * A few changes of a few services. The page of the release has them all.
 * @param {Release} r
 */
function briefChanges(r) {
    const lines = r.changes.slice(0, CHANGES_IN_LIST).map((c) => `${c.service}: ${list(c.changes, CHANGES_IN_LIST)}`);
    if (r.changes.length > lines.length)
        lines.push(`and ${r.changes.length - lines.length} more`);
    return lines.map((line) => h("div", {class: "quiet"}, said(line, "wraps")));
}

/** @param {Stack} stack @param {Release} target @param {Release} current */
async function rollBack(stack, target, current) {
    const [from, to] = await Promise.all([current, target].map((r) => get("/" + releasePath(stack, r))));
    const options = {release: target.id, with_data: false};
    confirm({
        title: `Roll ${stack.name} back to release ${target.release}`, does: "Roll back", danger: () => options.with_data,
        field: (redraw) => stack.volumes.length > 0 && checkbox("Also restore the volumes' snapshots", options, "with_data", redraw),
        preview: () => [
            differences(from, to).map((d) => said(`${d.name}: ${d.text}`)),
            options.with_data ? `Volumes with snapshots lose everything that was written after release ${target.release} was replaced.`
                : "Data stay as they are, and migrations are not undone.",
        ],
        run: async () => {
            await run("POST", `/${stackPath(stack.name)}/rollback`, options);
            go(stackPath(stack.name));
        },
    });
}

/** @param {Stack} stack @param {Release} r @param {Release[]} all */
function action(stack, r, all) {
    if (!allowed("run", "stack:" + stack.name))
        return null;
    if (inProgress(r)) {
        return button("Cancel release", () => confirm({
            title: `Cancel release ${r.release}`, does: "Cancel release", danger: true,
            preview: () => ["The release fails, and its migrations are stopped. What they have already written is not undone."],
            run: () => run("POST", `/${stackPath(stack.name)}/cancel`),
        }));
    }
    const current = all.find((each) => each.state === "live" && each !== r) || all[0];
    return hasSucceeded(r) && r !== all[0] && button(`Roll back to #${r.release}`, () => reportingErrors(rollBack(stack, r, current)));
}

/** @param {Release} r */
function summary(r) {
    return [
        h("p", null, releaseState(r), " ", said(r.description), " · ", h("span", {class: "quiet"}, when(r.created), " by ", said(r.by), r.commit && [", commit ", said(r.commit.slice(0, 12))])),
        h("p", {class: "problem"}, r.failure && said(r.failure, "lines")),
        r.drift.length > 0 && h("p", {class: "quiet"}, "Changed since: ", said(list(r.drift))),
    ];
}

/** @param {Stack} stack */
export function newestRelease(stack) {
    /** @type {Release[]} */
    const all = useReleases(stack).data || [];
    const [r] = all;
    return r && panel(`Release ${r.release}`, h("div", {class: "column", role: "status"}, summary(r)), h("div", {class: "buttons"}, action(stack, r, all),
        link(releasePath(stack, r), r.failure ? "Find out why" : "Details", {class: r.failure ? "button main" : "button"})));
}

let output = {key: "", text: ""};

/**
 * The last lines that the changed services printed during the release.
 * @param {Release} r
 */
function outputOf(r) {
    const key = `${r.id} ${r.state} ${session.signed_in}`;
    if (output.key !== key) {
        const mine = output = {key, text: "Loading…"};
        const services = r.services.filter((s) => s.changed || s.role === "migration").map((s) => s.service);
        const until = r.ended ? new Date(Date.parse(r.ended) + 1000).toISOString() : "";
        void searchLogs({services, grep: "", since: r.created, until, stream: "", limit: OUTPUT_LINES}, () => output === mine)
            .then((found) => [...found?.warnings || [], ...(found?.lines || []).map((l) => `${l.source.service}  ${withoutColours(l.text).trimEnd()}`)].join("\n"), (error) => error.message)
            .then((text) => {
                mine.text = text || "No output is left from that time.";
                draw();
            });
    }
    return panel("Output during the release", h("pre", {class: "file", tabindex: "0"}, output.text));
}

/** @param {Stack} stack @param {Release} r @param {Release[]} all */
function details(stack, r, all) {
    const earlier = all.slice(all.indexOf(r) + 1).find(hasSucceeded);
    const [from, to] = [earlier, r].map((each) => each && use("/" + releasePath(stack, each), undefined, EVERY_MS).data);
    return [
        panel(`Release ${r.release}`, h("div", {class: "column"}, summary(r)), action(stack, r, all)),
        to?.failure && outputOf(to),
        sheet("Changes", r.changes, {Service: (c) => said(c.service), Change: (c) => said(c.changes.join(", "), "wraps")}),
        r.omitted_changes > 0 && h("p", {class: "quiet"}, `Further changes that were too many to record: ${r.omitted_changes}`),
        // Version 0.4.0 has recorded no changes.
        !r.changes.length && to && (from || !earlier) && sheet(earlier ? `Differences from release ${earlier.release}` : "Services", differences(from, to),
            {Service: (d) => said(d.name), Change: (d) => said(d.text, "wraps")}),
    ];
}

/** @param {Stack} stack @param {string[]} rest */
export function releasesTab(stack, [number]) {
    const found = useReleases(stack);
    /** @type {Release[] | null} */
    const all = found.data;
    if (!all)
        return missing(found, openSignIn);
    const chosen = all.find((r) => String(r.release) === number);
    if (number)
        return chosen ? details(stack, chosen, all) : empty("There is no such release.");
    return sheet("Releases", all, {
        Release: (/** @type {Release} */ r) => link(releasePath(stack, r), `Release ${r.release}`),
        State: releaseState,
        Change: (r) => [said(r.description, "wraps"), briefChanges(r), h("div", {class: "quiet"}, said(r.failure))],
        Created: (r) => [when(r.created), " by ", said(r.by)],
        Action: (r) => action(stack, r, all),
    }) || empty("It has no releases, because it was not deployed from a Compose file.");
}
