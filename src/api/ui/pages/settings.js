/* What a person has chosen: kept by the browser, and by the cluster for who has signed in with a name. */
import {ask} from "./api.js";

/** What goes with a person. */
const CHOICES = ["theme", "density", "zone", "refresh"];
const SOON_MS = 500;

/** @param {string} name */
export function chosen(name) {
    try {
        return localStorage.getItem("kith." + name) || "";
    } catch {
        return "";
    }
}

/** @param {string} name @param {string} value */
function take(name, value) {
    try {
        localStorage.setItem("kith." + name, value);
    } catch {
        /* A browser that keeps nothing: it holds for this page. */
    }
    if (name === "density")
        document.documentElement.dataset.density = value;
    if (name === "theme")
        document.documentElement.dataset.theme = value || (matchMedia("(prefers-color-scheme: dark)").matches ? "dark" : "light");
}

/** The key of the cluster that they are kept by; empty: only the browser keeps them. */
function key() {
    const person = chosen("person").trim().toLowerCase();
    return person && "/v1/kv/kith/dashboard/" + encodeURIComponent(person);
}

/* ---- by the cluster ---- */

/** Whether the cluster has them; a text says why not. */
export const kept = {signedIn: false, problem: ""};
let timer = 0;

async function write() {
    timer = 0;
    try {
        await ask(key(), {method: "PUT", keepalive: true, body: JSON.stringify(Object.fromEntries(CHOICES.map((name) => [name, chosen(name)])))});
        kept.problem = "";
    } catch (error) {
        kept.problem = /** @type {Error} */ (error).message;
    }
}

/* Who chooses something and leaves at once has chosen it nevertheless. */
addEventListener("pagehide", () => {
    if (timer) {
        clearTimeout(timer);
        void write();
    }
});

/**
 * Takes over what the cluster keeps for this person; what is chosen here when it keeps nothing yet.
 * @param {boolean} signedIn
 */
export async function readChoices(signedIn) {
    kept.signedIn = signedIn;
    if (!signedIn || !key())
        return;
    try {
        const {data} = await ask(key() + "?raw");
        for (const name of CHOICES) {
            if (typeof data?.[name] === "string" && data[name] !== chosen(name))
                take(name, data[name]);
        }
        kept.problem = "";
    } catch (error) {
        if (/** @type {import("./api.js").Refused} */ (error).status === 404)
            await write();
    }
}

/** @param {string} name @param {string} value */
export function choose(name, value) {
    take(name, value);
    if (!CHOICES.includes(name) || !kept.signedIn || !key())
        return;
    clearTimeout(timer);
    timer = window.setTimeout(() => void write(), SOON_MS);
}
