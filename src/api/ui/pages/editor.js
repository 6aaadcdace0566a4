/* Changing a file with the difference in sight, before anything of it is put into effect. */
import {openDialog} from "./dialog.js";
import {button, said} from "./parts.js";
import {openSignIn} from "./sign.js";
import {session} from "./state.js";
import {h} from "./view.js";

const CONTEXT_LINES = 2;

/**
 * Differences, line by line: the longest part that both have stays.
 * @param {string} from @param {string} to
 * @returns {Array<{sign: " " | "-" | "+", line: string}>}
 */
export function difference(from, to) {
    const a = from.trimEnd().split("\n");
    const b = to.trimEnd().split("\n");
    /** @type {number[][]} */
    const common = Array.from({length: a.length + 1}, () => new Array(b.length + 1).fill(0));
    for (let i = a.length - 1; i >= 0; i--) {
        for (let k = b.length - 1; k >= 0; k--)
            common[i][k] = a[i] === b[k] ? common[i + 1][k + 1] + 1 : Math.max(common[i + 1][k], common[i][k + 1]);
    }
    /** @type {Array<{sign: " " | "-" | "+", line: string}>} */
    const found = [];
    let i = 0;
    let k = 0;
    while (i < a.length || k < b.length) {
        if (i < a.length && k < b.length && a[i] === b[k]) {
            found.push({sign: " ", line: a[i++]});
            k++;
        } else if (i < a.length && (k === b.length || common[i + 1][k] >= common[i][k + 1])) {
            found.push({sign: "-", line: a[i++]});
        } else {
            found.push({sign: "+", line: b[k++]});
        }
    }
    return found;
}

/** @param {string} from @param {string} to */
export function shownDifference(from, to) {
    const lines = difference(from, to);
    if (lines.every((l) => l.sign === " "))
        return h("p", {class: "quiet"}, "Nothing is changed yet.");
    const nearChange = lines.map((_, at) => lines.slice(Math.max(0, at - CONTEXT_LINES), at + CONTEXT_LINES + 1).some((l) => l.sign !== " "));
    const shown = lines.flatMap((l, at) => nearChange[at] ? [l] : nearChange[at - 1] ? [{sign: " ", line: "…"}] : []);
    return h("pre", {class: "difference", tabindex: "0", "aria-label": "Differences"}, shown.map(({sign, line}) =>
        h(sign === "-" ? "del" : sign === "+" ? "ins" : "span", {class: "line"}, `${sign} ${line}\n`)));
}

/** @typedef {{says: import("./view.js").Child, does: string}} Question and what the button says that answers it with yes */

/**
 * @param {{title: string, label: string, file: string, does: import("./view.js").Child, apply: (text: string, agreed: boolean) => Promise<Question | void>}}
 *     what `does` says what follows; `apply` fails with what is wrong, or comes back with a question: then it is called again with who agrees
 */
export function openEditor(what) {
    if (session.needed && !session.signed_in) {
        openSignIn(() => openEditor(what));
        return;
    }
    let text = what.file;
    let problem = "";
    /** @type {Question | void} */
    let question;
    openDialog(what.title, (redraw, close) => h("form", {
        class: "editor",
        onsubmit: async (/** @type {SubmitEvent} */ event) => {
            event.preventDefault();
            try {
                problem = "";
                question = await what.apply(text, Boolean(question));
                if (!question) {
                    close();
                    return;
                }
            } catch (error) {
                problem = /** @type {Error} */ (error).message;
            }
            redraw();
        },
    },
    h("label", {for: "file"}, what.label),
    h("textarea", {
        id: "file", spellcheck: "false", rows: 12, value: text, autofocus: true, "aria-describedby": "file-problem",
        oninput: (/** @type {InputEvent} */ event) => {
            text = /** @type {HTMLTextAreaElement} */ (event.target).value;
            question = undefined;
            redraw();
        },
    }),
    h("h3", null, "Differences"),
    shownDifference(what.file, text),
    h("p", {class: "quiet"}, what.does),
    h("p", {id: "file-problem", class: "problem", role: "alert"}, question ? question.says : said(problem, "lines mono")),
    h("div", {class: "buttons"}, button("Cancel", close), h("button", {
        type: "submit", class: "main", disabled: text === what.file,
        made: (/** @type {HTMLElement} */ made) => question && made.scrollIntoView({block: "nearest"}), /* it asks something now */
    }, question ? question.does : "Apply"))));
}
