/* Signing in and out. */
import {get, keepKey, signIn, signOut} from "./api.js";
import {openDialog} from "./dialog.js";
import {retryLogs} from "./logs.js";
import {button} from "./parts.js";
import {choose, chosen} from "./settings.js";
import {CALLBACK, beginLogin, finishLogin} from "./sso.js";
import {open, renewSession, session} from "./state.js";
import {h} from "./view.js";

/** The service worker shows the cached state while the host is unreachable. The next user must not see it. */
async function clearCachedState() {
    if ("caches" in window)
        await caches.delete("kith-state");
}

/** @param {string} token */
async function enter(token) {
    await signIn(token);
    await clearCachedState();
    await renewSession();
    open(); /* the stream tells what its client may see */
    retryLogs();
}

/** @param {() => void} [then] what was to be done when it turned out that one has to sign in @param {string} [problem] why the last attempt failed */
export function openSignIn(then, problem = "") {
    let busy = false;
    /** @type {import("./sso.js").Issuer[] | null} */
    let issuers = null;
    openDialog("Sign in", (redraw, close) => {
        const fail = (/** @type {Error} */ error) => {
            problem = error.message;
            redraw();
        };
        if (!issuers) {
            issuers = [];
            get("/login").then((found) => {
                issuers = found;
                redraw();
            }, fail);
        }
        if (!session.possible) {
            return h("div", null,
                h("p", null, "Signing in from another host requires TLS, so that the token does not cross the network unencrypted."),
                h("p", null, "Either start kithd with a certificate (", h("code", null, "--http https://ADDR:PORT"), "), or run this on your machine:"),
                h("pre", null, `kith -a ssh://${location.hostname} dashboard`),
                h("div", {class: "buttons"}, button("Close", close)));
        }
        return h("form", {
            onsubmit: async (/** @type {SubmitEvent} */ event) => {
                event.preventDefault();
                const field = /** @type {HTMLInputElement} */ (document.getElementById("token"));
                choose("person", /** @type {HTMLInputElement} */ (document.getElementById("signs")).value.trim());
                busy = true;
                problem = "";
                redraw();
                try {
                    await enter(field.value);
                    close();
                    then?.();
                } catch (error) {
                    problem = /** @type {Error} */ (error).message;
                }
                busy = false;
                redraw();
                field.focus();
            },
        },
        h("div", {class: "menu"}, issuers.map((issuer) =>
            button(`Sign in with ${issuer.name}`, () => void beginLogin(issuer).catch(fail), {key: issuer.name, class: "main"}))),
        h("p", null, "Run ", h("code", null, "kith dashboard"), ", or sign in with your own token from ", h("code", null, "kith token create"), ", or with the token of this host, which has all permissions. To print it, run this on the host:"),
        h("pre", null, "sudo cat /var/lib/kith/http.token"),
        h("label", {for: "token"}, "Token"),
        h("input", {
            id: "token", type: "password", autocomplete: "current-password", required: true, autofocus: true,
            "aria-describedby": "token-problem", "aria-invalid": problem ? "true" : undefined,
        }),
        h("label", {for: "signs"}, "Your name", h("span", {class: "quiet"}, ", to store your settings in the cluster")),
        h("input", {id: "signs", autocomplete: "username", maxlength: 64, spellcheck: "false", placeholder: chosen("person")}),
        h("p", {id: "token-problem", class: "problem", role: "alert"}, problem),
        h("div", {class: "buttons"}, button("Cancel", close), h("button", {type: "submit", class: "main", disabled: busy}, "Sign in")));
    });
}

export async function leave() {
    await signOut();
    await clearCachedState();
    location.assign("/ui/");
}

/** A link may bring the token behind "#token=", which no server is sent: it is used once, and taken out of the address. */
export async function signInByLink() {
    const match = /^#token=(.+)$/.exec(location.hash);
    if (!match)
        return;
    history.replaceState(null, "", location.pathname + location.search);
    keepKey("");
    try {
        await enter(decodeURIComponent(match[1]));
    } catch (error) {
        openSignIn(undefined, /** @type {Error} */ (error).message);
    }
}

/** The issuer has sent the browser back. */
export async function signInByIssuer() {
    if (location.pathname !== CALLBACK)
        return;
    try {
        await enter(await finishLogin());
    } catch (error) {
        await renewSession();
        openSignIn(undefined, /** @type {Error} */ (error).message);
    }
}
