/* The frame around all pages: where one is, how one gets elsewhere, and what keys do. */
import {waiting} from "./alerts.js";
import {note, openDialog} from "./dialog.js";
import {overview} from "./overview.js";
import {button, icon, link as linkTo, manualLink, said} from "./parts.js";
import {services} from "./services.js";
import {leave, openSignIn, signInByIssuer, signInByLink} from "./sign.js";
import {stacksPage} from "./stacks.js";
import {allowed, draw, identity, lapse, link, refreshes, session, start, touchAll, use} from "./state.js";
import {h, render} from "./view.js";
import {span} from "./words.js";

/** @typedef {(rest: string[], query: URLSearchParams) => {title: string, content: import("./view.js").Child[]}} Page */

const PLACES = [
    {path: "", name: "Overview", icon: "overview", key: "o"},
    {path: "stacks", name: "Stacks", icon: "stacks", key: "p"},
    {path: "services", name: "Services", icon: "services", key: "s"},
    {path: "data", name: "Data", icon: "data", key: "d"},
    {path: "hosts", name: "Hosts", icon: "hosts", key: "h"},
    {path: "alerts", name: "Alerts", icon: "alerts", key: "a", needs: "cluster"},
    {path: "changes", name: "Changes", icon: "changes", key: "c", needs: "cluster"},
    {path: "logs", name: "Logs", icon: "logs", key: "l"},
    {path: "graph", name: "Graph", icon: "graph", key: "r"},
    {path: "keys", name: "Keys", icon: "keys", key: "k"},
    {path: "earnings", name: "Earnings", icon: "earnings", key: "e", service: "kith-earn"},
    {path: "messages", name: "Messages", icon: "messages", key: "m", service: "kith-nats"},
    {path: "settings", name: "Settings", icon: "settings", key: "t"},
];

/**
 * Pages beside the first three are fetched when they are opened.
 * @type {Record<string, () => Promise<{page: Page}>>}
 */
const MORE = {
    service: () => import("./service.js"),
    instance: () => import("./instance.js"),
    stack: () => import("./stack.js"),
    deploy: () => import("./deploy.js"),
    data: () => import("./data.js"),
    hosts: () => import("./hosts.js"),
    alerts: () => import("./alerts-page.js"),
    changes: () => import("./changes.js"),
    logs: () => import("./logs-page.js"),
    graph: () => import("./graph.js"),
    keys: () => import("./keys.js"),
    earnings: () => import("./earnings.js"),
    messages: () => import("./messages.js"),
    settings: () => import("./settings-page.js"),
};

/** @type {Record<string, Page>} */
const pages = {"": overview, services, stacks: stacksPage};
/** @type {Set<string>} */
const fetched = new Set();

const main = /** @type {HTMLElement} */ (document.getElementById("main"));
const side = /** @type {HTMLElement} */ (document.getElementById("side"));

function place() {
    const parts = location.pathname.split("/").slice(2).filter(Boolean).map(decodeURIComponent);
    return {name: parts[0] || "", rest: parts.slice(1)};
}

/** @param {string} name */
function fetchPage(name) {
    if (fetched.has(name))
        return;
    fetched.add(name);
    MORE[name]().then(({page}) => {
        pages[name] = page;
        draw();
    }, () => {
        fetched.delete(name);
        note("bad", ["This part of the page cannot be loaded: the host is unreachable, or was upgraded. ",
            button("Reload", () => location.reload())]);
    });
}

/* ---- drawing ---- */

function banner() {
    if (lapse.is && !link.since)
        return h("p", {class: "banner", role: "status"}, icon("bad"), "Your session has ended: its token was revoked or has expired. ",
            button("Sign in", () => openSignIn()));
    if (!link.since)
        return null;
    return h("p", {class: "banner", role: "status"}, icon("bad"),
        `This host does not respond. What you see is ${span(Date.now() - link.since)} old. If kith dashboard has exited, run it again.`);
}

/**
 * An add-on is in the menu while its service exists. Its address and its keys always work.
 * @param {typeof PLACES[0]} p
 */
function inMenu(p) {
    if (p.service && p.path !== place().name)
        return use("/services", (e) => e.subject === p.service).data?.some((/** @type {{name: string}} */ s) => s.name === p.service);
    return !p.needs || allowed("see", p.needs);
}

function drawSide() {
    const {name} = place();
    const open = waiting();
    render(side, [
        linkTo("", [h("span", {class: "mark", "aria-hidden": "true"}), h("strong", null, "Kith")], {class: "brand"}),
        h("nav", {"aria-label": "Pages"}, PLACES.filter(inMenu).map((p) => linkTo(p.path, [icon(p.icon), h("span", null, p.name),
            p.path === "alerts" && open ? h("span", {class: "badge", "aria-label": `${open} open`}, open > 99 ? "99+" : open) : null],
            {key: p.path, "aria-current": p.path === (name === "deploy" ? "stacks" : name) ? "page" : undefined, title: `${p.name} (g ${p.key})`})),
        manualLink([icon("manual"), h("span", null, "Manual")])),
        h("div", {class: "who"},
            h("span", {class: "peer"}, "seen by ", said(session.name || "this host")),
            identity() ? h("span", {class: "peer"}, "as ", said(identity().name || identity().accessor)) : null,
            refreshes() ? button("Refresh", touchAll, {class: "plain"})
                : h("span", {class: "live " + (link.live ? "on" : "off")}, link.live ? "live" : "connecting"),
            !session.needed ? null : session.signed_in ? button("Sign out", () => void leave(), {class: "plain"})
                : button("Sign in", () => openSignIn(), {class: "plain"})),
    ]);
}

let shown = "";

function drawPage() {
    const {name, rest} = place();
    const which = name === "services" && rest.length ? rest.length > 1 ? "instance" : "service" : name === "stacks" && rest.length ? "stack" : name;
    const known = which in pages || which in MORE;
    let title = "Not found";
    /** @type {import("./view.js").Child[]} */
    let content = [h("h1", {tabindex: "-1"}, "There is no such page"), h("p", null, linkTo("", "To the overview"))];

    drawSide();
    if (pages[which]) {
        ({title, content} = pages[which](rest, new URLSearchParams(location.search)));
    } else if (known) {
        fetchPage(which);
        title = which;
        content = [h("p", {class: "quiet"}, "Loading…")];
    }
    document.title = `${title} · Kith`;
    render(main, [banner(), h("div", {key: location.pathname, class: "page"}, content)]);
    if (shown !== location.pathname && pages[which]) {
        if (shown)
            /** @type {HTMLElement | null} */ (main.querySelector("h1"))?.focus({preventScroll: true});
        shown = location.pathname;
    }
}

/* ---- going elsewhere ---- */

/** @param {string} path below /ui/ */
export function go(path) {
    history.pushState(null, "", "/ui/" + path);
    scrollTo(0, 0);
    draw();
}

document.addEventListener("click", (event) => {
    const anchor = /** @type {HTMLElement} */ (event.target).closest?.("a");
    if (!anchor || event.defaultPrevented || event.button || event.metaKey || event.ctrlKey || event.shiftKey || event.altKey)
        return;
    const to = new URL(anchor.href);
    if (to.origin !== location.origin || !to.pathname.startsWith("/ui/") || to.hash || anchor.target || to.pathname.startsWith("/ui/files/"))
        return;
    event.preventDefault();
    anchor.closest("dialog")?.close();
    go(to.pathname.slice(4) + to.search);
});
addEventListener("popstate", draw);
matchMedia("(prefers-color-scheme: dark)").addEventListener("change", draw); /* charts have colours of their own */

/* ---- keys ---- */

let pending = 0; /* until when a letter is the second of "g s" */

function search() {
    const field = /** @type {HTMLElement | null} */ (document.querySelector("input[type=search]"));
    if (field) {
        field.focus();
        return;
    }
    go("services");
    requestAnimationFrame(() => requestAnimationFrame(() =>
        /** @type {HTMLElement | null} */ (document.querySelector("input[type=search]"))?.focus()));
}

function openKeys() {
    openDialog("Keys", (_, close) => [
        h("dl", {class: "keys"},
            [["/", "search"], ...PLACES.map((p) => [`g ${p.key}`, p.name]), ["?", "these keys"], ["Esc", "close"]].map(([key, does]) =>
                h("div", null, h("dt", null, h("kbd", null, key)), h("dd", null, does)))),
        h("div", {class: "buttons"}, button("Close", close)),
    ]);
}

document.addEventListener("keydown", (event) => {
    const target = /** @type {HTMLElement} */ (event.target);
    // A dialog that was closed keeps the focus until the next frame.
    if (event.ctrlKey || event.metaKey || event.altKey || target.closest("input, textarea, select, dialog[open]"))
        return;
    const to = performance.now() < pending ? PLACES.find((p) => p.key === event.key) : undefined;
    pending = event.key === "g" && !to ? performance.now() + 1500 : 0;
    if (to)
        go(to.path);
    else if (event.key === "/")
        search();
    else if (event.key === "?")
        openKeys();
    else
        return;
    event.preventDefault();
});

/* ---- the last known state, for when there is no connection ---- */

/** The one address that a script may be made of. */
const trusted = /** @type {any} */ (window).trustedTypes?.createPolicy("kith", {
    createScriptURL: (/** @type {string} */ url) => url === "/ui/worker.js" ? url : "",
});

if ("serviceWorker" in navigator)
    navigator.serviceWorker.register(trusted ? trusted.createScriptURL("/ui/worker.js") : "/ui/worker.js").catch(() => {});

void signInByLink(); /* first, so that the page does not start with the session that the link replaces */
void signInByIssuer();
start(drawPage);
setInterval(() => {
    if (!document.hidden)
        draw(); /* ages */
}, 10000);
