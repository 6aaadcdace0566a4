/* Deploys a pasted Compose file, an edit of the stored one, or the stored one as it is. Each shows its plan first. */
import {confirm, reportingErrors} from "./actions.js";
import {advised} from "./alerts.js";
import {change, get} from "./api.js";
import {go} from "./app.js";
import {closeNote, note} from "./dialog.js";
import {shownDifference} from "./editor.js";
import {button, checkbox, empty, heading, missing, panel, said, textField} from "./parts.js";
import {openSignIn} from "./sign.js";
import {EVERY_MS, stackPath} from "./stacks.js";
import {deploysStacks, draw, session, touchAll, use} from "./state.js";
import {variablesTab} from "./variables.js";
import {h} from "./view.js";

/**
 * @typedef {{plan: Array<{service: string, action: string, changes: string[], overlaps: boolean}>, notes: string[], needs_rehearsal?: boolean}} Plan
 * @typedef {{path: string, compose: string}} SourceFile
 * @typedef {{release: number, revision: string, drift: string, files: SourceFile[]}} Source
 * @typedef {{base: string, compose: string, problem: string, busy: boolean}} Draft `base` is the text that the edit began with
 * @typedef {import("./view.js").Child} Child
 */

/** @type {Record<string, string>} */
const ACTIONS = {
    create: "is created", update: "is updated", start: "is started", unchanged: "is unchanged",
    orphan: "is no longer in the file, but keeps running", remove: "is removed, and loses the files outside its volumes",
};
const EXAMPLE = "services:\n  web:\n    image: nginx\n    ports: [\"8080:80\"]";

/** @param {string} base @returns {Draft} */
const newDraft = (base) => ({base, compose: base, problem: "", busy: false});
const isEdited = (/** @type {Draft} */ draft) => draft.compose !== draft.base;

const pasted = {...newDraft(""), name: "", showsVariables: false};
/** Edits outlive a visit to another page. @type {Map<string, Draft>} */
const drafts = new Map();

addEventListener("beforeunload", (event) => {
    if ([pasted, ...drafts.values()].some(isEdited))
        event.preventDefault();
});

/**
 * Returns when the rehearsal has passed. Otherwise it throws the reason, with the output of the service that failed.
 * @param {string} method @param {string} path @param {object} body
 */
async function rehearse(method, path, body) {
    let {rehearsal} = await change(method, path, {...body, rehearse: true});
    const key = note("wait", "Rehearsing the release. Keep this page open to deploy it afterwards.");
    try {
        while (rehearsal.state === "running" || rehearsal.state === "cleaning") {
            await new Promise((resolve) => setTimeout(resolve, 1000));
            rehearsal = await get("/operations/" + rehearsal.id);
        }
    } finally {
        closeNote(key);
    }
    const failed = rehearsal.services?.find((/** @type {{result: string}} */ service) => service.result === "failed");
    if (rehearsal.state !== "succeeded")
        throw new Error(`${rehearsal.error}\n${failed?.output || ""}`);
}

/**
 * Shows the plan of a request. Once that is confirmed, sends it and opens the stack's page, which shows the progress.
 * @param {string} name @param {string} method @param {string} path @param {object} body
 * @param {{above?: Child, warning?: string, done?: () => void}} extras
 */
async function planAndDeploy(name, method, path, body, {above, warning, done}) {
    const options = {pull: false, remove_orphans: false};
    /** @type {Plan} */
    const {plan, notes, needs_rehearsal} = await change(method, path, {...body, dry_run: true});
    const first = {rehearse: !!needs_rehearsal};
    const actionOf = (/** @type {string} */ action) => action === "orphan" && options.remove_orphans ? ACTIONS.remove : ACTIONS[action] || action;
    confirm({
        title: `Deploy ${name}`, does: "Deploy", danger: () => options.remove_orphans || !!warning,
        field: (redraw) => [above,
            plan.some((step) => step.action !== "create") && checkbox("Pull newer images", options, "pull", redraw),
            !needs_rehearsal && plan.some((step) => step.action !== "create") && checkbox("Rehearse on a clone first", first, "rehearse", redraw),
            plan.some((step) => step.action === "orphan") && checkbox("Remove services that are not in the file", options, "remove_orphans", redraw)],
        preview: () => [
            warning && said(warning, "problem"),
            plan.map((step) => h("span", null, h("strong", null, said(step.service)), " ", actionOf(step.action), step.changes.length > 0 && said(": " + step.changes.join(", ")))),
            plan.filter((step) => step.overlaps).map((step) => said(
                `The old and the new image of ${step.service} overlap. If they must not, use one replica and the update order stop-first.`, "quiet")),
            first.rehearse && "It runs on a clone of the data first, and is deployed only if that passes.",
            options.pull && "Each service whose tag has a newer image is updated too.",
            notes.map((text) => h("span", {class: "quiet"}, advised(text))),
        ],
        run: async () => {
            const dialog = document.querySelector("dialog");
            if (first.rehearse) {
                await rehearse(method, path, {...body, ...options});
                if (!dialog?.open) /* it was cancelled meanwhile */
                    return;
            }
            await change(method, path, {...body, ...options});
            done?.();
            touchAll();
            go(stackPath(name));
        },
    });
}

/** @param {string} name @returns {Promise<Source>} */
export const readSource = (name) => get(`/${stackPath(name)}/source`);

/**
 * The host refuses it if somebody has deployed since `source` was read.
 * @param {string} name @param {Source} source @param {SourceFile} [edit] @param {() => void} [done]
 */
export function deploySource(name, source, edit, done) {
    const stored = source.files.find((file) => file.path === edit?.path);
    return planAndDeploy(name, "POST", `/${stackPath(name)}/redeploy`, {...edit, revision: source.revision, force: !!source.drift}, {
        above: edit && stored && [shownDifference(stored.compose, edit.compose),
            h("p", {class: "quiet"}, "If the file is also in a repository, make this change there too: the next ",
                h("code", null, "kith deploy"), " replaces it.")],
        warning: source.drift && "This undoes changes that are not in the file: " + source.drift,
        done,
    });
}

/** @param {string} name */
export function redeploy(name) {
    if (session.needed && !session.signed_in)
        openSignIn(() => redeploy(name));
    else
        reportingErrors(readSource(name).then((source) => deploySource(name, source)));
}

/** @param {Draft} draft @param {() => Promise<void>} submit @param {Child} above @param {Child} buttons */
function composeForm(draft, submit, above, buttons) {
    const onsubmit = async (/** @type {Event} */ event) => {
        event.preventDefault();
        if (draft.busy)
            return;
        draft.busy = true;
        draw();
        draft.problem = await submit().then(() => "", (error) => error.message);
        draft.busy = false;
        draw();
    };
    return h("form", {class: "editor column", onsubmit}, h("div", {class: "column"}, above),
        textField("Compose YAML", draft, "compose", {rows: 18, required: true, placeholder: EXAMPLE}, draw),
        h("p", {class: "problem", role: "alert"}, draft.problem && said(draft.problem, "lines")),
        h("div", {class: "buttons"}, h("button", {type: "submit", class: "main"}, draft.busy ? "Resolving images…" : "Show the plan"), buttons));
}

/** @param {string} name @param {SourceFile} file */
function fileEditor(name, file) {
    const key = `${name} ${file.path}`;
    const draft = drafts.get(key) || newDraft(file.compose);
    drafts.set(key, draft);
    if (!isEdited(draft))
        draft.base = draft.compose = file.compose;
    const rebase = (/** @type {string} */ compose) => {
        Object.assign(draft, newDraft(file.compose), {compose});
        draw();
    };
    const submit = async () => {
        const source = await readSource(name);
        touchAll();
        if (source.files.find((each) => each.path === file.path)?.compose !== draft.base)
            throw new Error("Nothing was deployed: first merge the other change into your text.");
        await deploySource(name, source, {path: file.path, compose: draft.compose}, () => drafts.delete(key));
    };
    const conflict = draft.base !== file.compose && [
        h("p", {class: "banner", role: "status"}, "Somebody deployed this change while you were editing. Your text is kept below."),
        shownDifference(draft.base, file.compose), h("div", null, button("I have merged it", () => rebase(draft.compose))),
    ];
    return panel(file.path.replace(/.*\//, ""), composeForm(draft, submit, conflict, isEdited(draft) && button("Discard my edits", () => rebase(file.compose))));
}

/** @param {import("./stacks.js").Stack} stack */
export function composeTab(stack) {
    const source = use(`/${stackPath(stack.name)}/source`, (e) => e.what === "command", 12 * EVERY_MS);
    return source.data ? source.data.files.map((/** @type {SourceFile} */ file) => fileEditor(stack.name, file)) : missing(source, openSignIn);
}

async function deployPasted() {
    const {name, compose} = pasted;
    const exists = (await get("/stacks")).some((/** @type {{name: string}} */ stack) => stack.name === name);
    await planAndDeploy(name, "PUT", "/" + stackPath(name), {compose}, {
        warning: exists ? `The stack ${name} already exists. This replaces its Compose file.` : "",
        done: () => Object.assign(pasted, {name: "", compose: "", showsVariables: false}),
    });
}

/** @type {import("./app.js").Page} */
export function page() {
    const title = "New stack";
    if (session.needed && !session.signed_in)
        return {title, content: [heading(title), empty("You must sign in to deploy. ", button("Sign in", () => openSignIn()))]};
    if (!deploysStacks())
        return {title, content: [heading(title), empty("Your roles do not allow this.")]};
    const showVariables = (/** @type {boolean} */ shown) => {
        pasted.showsVariables = shown;
        draw();
    };
    return {
        title,
        content: [
            heading(title),
            h("p", {class: "facts"}, "A project that builds images or mounts its own files needs ", h("code", null, "kith deploy"), "."),
            h("section", {class: "panel"}, composeForm(pasted, deployPasted,
                textField("Name", pasted, "name", {required: true, maxlength: 64, placeholder: "shop"}, () => showVariables(false)),
                button("Set variables", () => showVariables(true), {disabled: !pasted.name}))),
            pasted.showsVariables && variablesTab(pasted.name),
        ],
    };
}
