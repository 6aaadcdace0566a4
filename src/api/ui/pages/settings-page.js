/* How the pages look and keep up, by which rules alerts begin, who is signed in, and what this is. */
import {button, heading, link, manualLink, panel, said} from "./parts.js";
import {rules} from "./rules.js";
import {choose, chosen, kept, readChoices} from "./settings.js";
import {leave, openSignIn} from "./sign.js";
import {draw, identity, open, session} from "./state.js";
import {h} from "./view.js";
import {clock} from "./words.js";

/** @param {string} name @param {string} value */
function take(name, value) {
    choose(name, value);
    if (name === "refresh")
        open();
    draw();
}

/** @param {string} name @param {string} label @param {Array<[string, string]>} choices */
function choice(name, label, choices) {
    const is = chosen(name);
    return h("fieldset", null, h("legend", null, label), h("div", {class: "choices"}, choices.map(([value, word]) => h("label", {class: "check"},
        h("input", {type: "radio", name, value, checked: is === value, onchange: () => take(name, value)}), word))));
}

/** @type {string[]} */
const ZONES = /** @type {any} */ (Intl).supportedValuesOf?.("timeZone").filter((/** @type {string} */ zone) => zone !== "UTC") || [];

function times() {
    const is = chosen("zone");
    return h("div", {class: "field"}, h("label", {for: "zone"}, "Times"),
        h("select", {id: "zone", value: is, onchange: (/** @type {Event} */ event) => take("zone", /** @type {HTMLSelectElement} */ (event.target).value)},
            [["", "Browser time zone"], ["utc", "UTC"], ...ZONES.map((name) => [name, name.replace(/_/g, " ")])].map(([value, word]) =>
                h("option", {value}, word))),
        h("span", {class: "quiet"}, "Now it is ", clock(Date.now()), "."));
}

/** Whose they are: with a name the cluster keeps them. */
function person() {
    return h("div", {class: "field"}, h("label", {for: "person"}, "Your name"),
        h("input", {
            id: "person", value: chosen("person"), maxlength: 64, autocomplete: "username", spellcheck: "false", "aria-describedby": "person-does",
            onchange: async (/** @type {Event} */ event) => {
                choose("person", /** @type {HTMLInputElement} */ (event.target).value.trim());
                await readChoices(kept.signedIn);
                open();
                draw();
            },
        }),
        h("span", {id: "person-does", class: "quiet"}, kept.problem ? ["This host cannot save the settings now: ", said(kept.problem)]
            : !kept.signedIn ? "Stored in this browser. Sign in with a name to use them on every host."
                : chosen("person") ? "Stored in the cluster: they apply wherever you sign in with this name."
                    : "Stored in this browser. Enter a name to store them in the cluster."));
}

/** @type {import("./app.js").Page} */
/** Who one is, and what the roles say. */
function access() {
    const me = identity();
    if (!me)
        return h("p", {class: "quiet"}, "Loading…");
    return [
        h("p", null, me.accessor ? ["You are signed in as ", said(me.name || me.accessor), me.expires ? [", until ", new Date(me.expires).toLocaleString()] : null, "."]
            : "You have not signed in, and have the permissions of the role anonymous."),
        me.roles.length ? h("dl", {class: "keys"}, me.roles.map((/** @type {any} */ role) => h("div", null,
            h("dt", null, said(role.label || role.name)),
            h("dd", null, role.rules.map((/** @type {any} */ rule) => h("div", null, rule.may, " on ", h("code", null, rule.on)))))))
            : h("p", null, "You have no role."),
        me.accessor ? button("Sign out", () => void leave()) : button("Sign in", () => openSignIn(), {class: "main"}),
    ];
}

export function page() {
    return {
        title: "Settings",
        content: [
            heading("Settings"),
            panel("More pages", h("div", {class: "buttons"}, link("keys", "Keys", {class: "button"}), link("earnings", "Earnings", {class: "button"}),
                link("messages", "Messages", {class: "button"}), link("graph", "Graph", {class: "button"}), link("logs", "Logs", {class: "button"}),
                link("data", "Data", {class: "button"}), manualLink("Manual", {class: "button"}))),
            panel("Appearance", [
                choice("theme", "Colours", [["", "System"], ["light", "Light"], ["dark", "Dark"]]),
                choice("density", "Rows", [["", "Comfortable"], ["compact", "Compact"]]),
                choice("refresh", "Updates", [["", "Live"], ["30", "Every 30 seconds"], ["hand", "When I press Refresh"]]),
                times(),
                person(),
            ]),
            rules(),
            panel("Access", session.by_roles ? access() : !session.needed ? h("p", null, "This cluster runs without keys: everybody on this host may do everything.")
                : session.signed_in ? [h("p", null, "You are signed in at ", said(session.name), ". The session lasts a week."), button("Sign out", () => void leave())]
                    : [h("p", null, "You have read-only access. To make changes and read logs, sign in with the token of ", said(session.name), "."), button("Sign in", () => openSignIn(), {class: "main"})]),
            panel("About", [
                h("p", null, `Kith ${session.version}, MIT licence.`),
                h("p", null, "Charts by Chart.js 3.9, MIT licence: ", h("a", {href: new URL("./chart-licence.txt", import.meta.url).pathname}, "its text"), "."),
                h("p", null, "Keyboard shortcuts: press ", h("kbd", null, "?"), " on any page."),
            ]),
        ],
    };
}
