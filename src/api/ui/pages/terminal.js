/* A terminal in one of a stack's instances, drawn by xterm.js. Leaving the page ends the program. */
import {reportingErrors} from "./actions.js";
import {ExecSession} from "./exec.js";
import {withoutColours} from "./logs.js";
import {choiceField, empty, panel, said, textField} from "./parts.js";
import {openSignIn} from "./sign.js";
import {allowed, draw, session} from "./state.js";
import {h} from "./view.js";

const SHELL = "command -v bash >/dev/null && exec bash; exec sh";
const SPOKEN_PARTS = 200;

const typed = {instance: "", command: ""};
/** @type {{exec: ExecSession, status: string, dispose: () => void} | null} */
let current = null;

const element = (/** @type {string} */ id) => /** @type {HTMLElement} */ (document.getElementById(id));

/** xterm.js measures its characters when it opens, so its style must be there first. */
async function loadLibrary() {
    const own = /** @type {HTMLLinkElement} */ (document.querySelector("link[rel=stylesheet]"));
    if (!element("xterm-style")) {
        const style = Object.assign(document.createElement("link"), {rel: "stylesheet", href: new URL("xterm.css", own.href).href});
        await new Promise((resolve, reject) => {
            style.onload = resolve;
            style.onerror = () => reject(new Error("The terminal cannot be loaded: reload the page."));
            own.before(style);
        });
        style.id = "xterm-style";
    }
    return (await import(/** @type {any} */ ("./xterm.js"))).default.Terminal;
}

/** @param {any} terminal @param {HTMLElement} box */
function fit(terminal, box) {
    const screen = /** @type {HTMLElement} */ (box.querySelector(".xterm-screen"));
    const scrollbarColumns = 2;
    if (screen.offsetWidth && screen.offsetHeight)
        terminal.resize(Math.floor(terminal.cols * box.clientWidth / screen.offsetWidth) - scrollbarColumns, Math.floor(terminal.rows * box.clientHeight / screen.offsetHeight));
}

/**
 * The screen reader mode of xterm.js assigns markup, which the page's policy forbids.
 * @param {HTMLElement} log @param {string} text
 */
function speak(log, text) {
    log.append(withoutColours(text).slice(-2000));
    if (log.childNodes.length > SPOKEN_PARTS)
        log.firstChild?.remove();
}

/**
 * Tab belongs to the program, so Shift+Tab leaves the terminal.
 * @param {KeyboardEvent} event
 */
const isForProgram = (event) => !(event.key === "Tab" && event.shiftKey);

async function connect() {
    const Terminal = await loadLibrary();
    const [box, log] = [element("terminal"), element("terminal-log")];
    current?.dispose();
    const terminal = new Terminal({fontSize: 14, fontFamily: getComputedStyle(box).fontFamily, scrollback: 5000});
    const exec = new ExecSession(typed.instance, terminal, (text) => {
        if (exec.closed)
            return;
        terminal.write(text); // eslint-disable-line no-restricted-properties
        speak(log, text);
    });
    /* It also reports that the box has left the page. */
    const observer = new ResizeObserver(() => {
        if (box.isConnected)
            fit(terminal, box);
        else
            dispose();
        exec.wake();
    });
    const dispose = () => {
        observer.disconnect();
        exec.close();
        terminal.dispose();
        log.replaceChildren();
        current = null;
    };
    const mine = current = {exec, dispose, status: "Shift+Tab leaves the terminal."};
    terminal.open(box);
    terminal.element.removeAttribute("tabindex"); /* it would pass the focus back after Shift+Tab */
    terminal.attachCustomKeyEventHandler(isForProgram);
    const send = (/** @type {string} */ text) => exec.send(text);
    if (terminal.onData)
        terminal.onData(send);
    else
        terminal.on("data", send); /* version 3.8 of Debian 12 */
    fit(terminal, box);
    observer.observe(box);
    terminal.focus();
    draw();
    mine.status = await exec.run(["sh", "-c", "export TERM=xterm-256color; " + (typed.command.trim() || SHELL)])
        .then((status) => `The program has exited with status ${status}.`, (error) => `The terminal has closed: ${error.message}`);
    terminal.attachCustomKeyEventHandler(() => false); /* keys belong to the browser again */
    draw();
}

/** @param {Event} event */
function submit(event) {
    event.preventDefault();
    if (session.needed && !session.signed_in)
        openSignIn();
    else
        reportingErrors(connect());
}

/** @param {import("./health.js").Instance[]} instances */
export function terminalTab(instances) {
    const usable = instances.filter((i) => ["starting", "running", "unhealthy"].includes(i.state) && allowed("run", "service:" + i.service));
    if (!usable.length && !current)
        return empty("There is no running instance in which you may run programs.");
    if (!usable.some((i) => i.id === typed.instance))
        typed.instance = usable[0]?.id || "";
    return panel("Terminal", h("div", {class: "column"},
        h("form", {class: "log-search", onsubmit: submit},
            choiceField("Instance", typed, "instance", usable.map((i) => [i.id, `${i.service}/${i.slot} on ${i.node_name}`])),
            textField("Command", typed, "command", {placeholder: "a shell"}),
            h("button", {type: "submit", class: "main", disabled: !usable.length}, "Connect")),
        h("p", {class: "quiet", role: "status"}, said(current?.status || "The program ends when you leave this page.")),
        h("div", {id: "terminal", class: "mono", foreign: true}),
        h("div", {id: "terminal-log", class: "spoken", role: "log", foreign: true})));
}
