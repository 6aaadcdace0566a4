/* Windows above the page, and the short notes at its foot. */
import {button} from "./parts.js";
import {h, render} from "./view.js";

/**
 * Opens a dialog; what `content` says is drawn again by the function that it is given.
 * @param {string} title
 * @param {(redraw: () => void, close: () => void) => import("./view.js").Child} content
 */
export function openDialog(title, content) {
    const dialog = document.createElement("dialog");
    const before = /** @type {HTMLElement | null} */ (document.activeElement);
    dialog.setAttribute("aria-labelledby", "dialog-title");
    const close = () => dialog.close();
    const redraw = () => render(dialog, [
        h("h2", {id: "dialog-title"}, title),
        content(redraw, close),
    ]);
    dialog.addEventListener("close", () => {
        dialog.remove();
        before?.focus();
    });
    dialog.addEventListener("click", (event) => {
        if (event.target === dialog && !dialog.querySelector("input, textarea")) /* a stray click must not discard typed text */
            dialog.close();
    });
    document.body.append(dialog);
    redraw();
    dialog.showModal();
    return {redraw, close};
}

/** @typedef {{key: number, tone: string, text: import("./view.js").Child, timer: number}} Toast */
/** @type {Toast[]} */
let toasts = [];
let last = 0;

function drawToasts() {
    const place = /** @type {HTMLElement} */ (document.getElementById("toasts"));
    render(place, toasts.map((t) => h("div", {key: t.key, class: "toast " + t.tone}, h("div", null, t.text),
        button("×", () => closeNote(t.key), {"aria-label": "Close this note", class: "plain"}))));
}

/** @param {number} key */
export function closeNote(key) {
    toasts = toasts.filter((t) => t.key !== key);
    drawToasts();
}

/**
 * A note; given its number again, in place of that one. Bad news stay until they are closed.
 * @param {import("./parts.js").Tone} tone
 * @param {import("./view.js").Child} text
 * @param {number} [key]
 */
export function note(tone, text, key) {
    const there = toasts.find((t) => t.key === key);
    const toast = there || {key: ++last, tone, text, timer: 0};
    if (!there)
        toasts.push(toast);
    toast.tone = tone;
    toast.text = text;
    clearTimeout(toast.timer);
    if (tone === "good")
        toast.timer = window.setTimeout(() => closeNote(toast.key), 8000);
    drawToasts();
    return toast.key;
}
