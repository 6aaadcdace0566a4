/* The stored variables of a stack. The values of secret ones never reach the page. */
import {confirm} from "./actions.js";
import {change, get} from "./api.js";
import {button, checkbox, empty, missing, panel, said, sheet, state, textField, when} from "./parts.js";
import {openSignIn} from "./sign.js";
import {EVERY_MS, stackPath} from "./stacks.js";
import {allowed, touchAll, use} from "./state.js";
import {h} from "./view.js";

/** @typedef {{name: string, plain: boolean, value: string | null, set: string, by: string, pending: boolean, conflict: boolean}} Variable */
/** @typedef {{revision: string, variables: Variable[]}} Variables */

const LATER = "Running services are not affected until the next deploy.";

/**
 * Returns a function that saves an edit. It refuses once after each concurrent edit, and says what that was.
 * @param {string} path @param {Variables} seen
 */
function saver(path, seen) {
    return async (/** @type {object} */ edit) => {
        try {
            await change("POST", path, {...edit, revision: seen.revision});
        } catch (error) {
            if (/** @type {import("./api.js").Refused} */ (error).status !== 409)
                throw error;
            const before = seen;
            seen = await get(path);
            if (seen.revision === before.revision)
                throw error;
            const others = seen.variables.filter((v) => !before.variables.some((old) => old.name === v.name && old.set === v.set));
            throw new Error(`Not saved: ${others.map((v) => `${v.by} has set ${v.name}`).join(", ") || "the variables have changed"} in the meantime. Submit again to save anyway.`);
        } finally {
            touchAll();
        }
    };
}

/** @param {string} path @param {Variables} all @param {Variable} [old] */
function openVariable(path, all, old) {
    const save = saver(path, all);
    const typed = {name: old?.name || "", value: old?.value || "", secret: !old?.plain};
    confirm({
        title: old ? `Change ${old.name}` : "Add a variable", does: "Save",
        field: (redraw) => [
            !old && textField("Name", typed, "name", {required: true, maxlength: 128}, redraw),
            textField("Value", typed, "value", {rows: 3}, redraw),
            checkbox("Secret: never show it again", typed, "secret", redraw),
        ],
        preview: () => [all.variables.some((v) => v.name === typed.name) && `The stored value of ${typed.name} is replaced${typed.value ? "" : " with an empty one"}.`, LATER],
        run: () => save({set: [{name: typed.name, value: typed.value, plain: !typed.secret}]}),
    });
}

/** @param {string} path @param {Variables} all @param {Variable} v */
function remove(path, all, v) {
    const save = saver(path, all);
    confirm({title: `Remove ${v.name}`, does: "Remove", danger: true, preview: () => ["Its stored value is lost.", LATER], run: () => save({remove: [v.name]})});
}

/** @param {string} stack @param {() => void} [redeploy] absent for a stack that does not exist yet */
export function variablesTab(stack, redeploy) {
    const path = `/${stackPath(stack)}/variables`;
    const found = use(path, (e) => e.what === "command", EVERY_MS);
    /** @type {Variables | null} */
    const all = found.data;
    if (!all)
        return missing(found, openSignIn);
    const mayRun = allowed("run", "stack:" + stack);
    const buttons = mayRun && h("div", {class: "buttons"}, button("Add a variable", () => openVariable(path, all)),
        redeploy && all.variables.some((v) => v.pending) && button("Deploy the changes", redeploy, {class: "main"}));
    return sheet("Variables", all.variables, {
        Name: (/** @type {Variable} */ v) => said(v.name, "mono"),
        Value: (v) => v.plain ? said(v.value, "mono wraps") : h("span", {class: "quiet"}, "secret"),
        State: (v) => [v.pending ? state("wait", "not deployed") : state("good", "deployed"), v.conflict && h("div", {class: "quiet"}, "It replaced a concurrent edit.")],
        Set: (v) => [when(v.set), " by ", said(v.by)],
        Actions: (v) => mayRun && h("div", {class: "buttons"}, button("Change", () => openVariable(path, all, v), {"aria-label": `Change ${v.name}`}),
            button("Remove", () => remove(path, all, v), {"aria-label": `Remove ${v.name}`})),
    }, null, buttons) || panel("Variables", empty("None is stored. A variable fills ", h("code", null, "${NAME}"), " in the Compose file, as .env does."), buttons);
}
