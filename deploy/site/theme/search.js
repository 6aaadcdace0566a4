/*
 * Lists the sections that match ?q=. lunr ranks them by their words. A section that has several of the words in the same
 * order ranks higher, so a pasted error message finds the page that quotes it, although the names in it differ.
 */
(() => {
    /** @typedef {{location: string, page: string, title: string, text: string}} Section */

    const SHOWN = 25;
    const EXCERPT_WORDS = 40;
    /* A reader rarely wants the history or the internals. */
    const MINOR = /^(releases|architecture)\.html|^internals\//;
    const QUOTED_WORDS = 4; /* so many in a row on a troubleshooting page are probably its quotation of a message */

    const {lunr, manualSections} = /** @type {{lunr: any, manualSections: Section[]}} */ (/** @type {unknown} */ (window));

    /** @param {string} text */
    const wordsOf = (text) => text.toLowerCase().match(/[\p{L}\p{N}]+/gu) || [];

    /**
     * Keys, flags and alerts such as `data.sync` and `host-gone` are terms of their own too.
     * @param {string} text
     */
    const termsOf = (text) => [...wordsOf(text), ...text.toLowerCase().match(/[a-z0-9]+(?:[-._][a-z0-9]+)+/g) || []];

    function buildIndex() {
        return lunr((/** @type {any} */ builder) => {
            builder.field("page", {boost: 2});
            builder.field("title", {boost: 3});
            builder.field("text");
            manualSections.forEach((s, id) => builder.add({id, page: termsOf(s.page), title: termsOf(s.title), text: termsOf(s.text)}));
        });
    }

    /**
     * Finds the longest run of consecutive words that the text shares with the query.
     * @param {string[]} query
     * @param {string[]} text
     */
    function longestRun(query, text) {
        const best = {length: 0, end: 0};
        const runs = new Array(query.length + 1).fill(0);
        text.forEach((word, at) => {
            for (let i = query.length; i > 0; i--) {
                runs[i] = query[i - 1] === word ? runs[i - 1] + 1 : 0;
                if (runs[i] > best.length)
                    Object.assign(best, {length: runs[i], end: at + 1});
            }
        });
        return best;
    }

    /** @param {string} query */
    function search(query) {
        /* Terms, and not lunr's query syntax, in which the colons and dashes of a message have a meaning. */
        /** @type {{ref: string, score: number}[]} */
        const hits = buildIndex().query((/** @type {any} */ q) => q.term(termsOf(query)));
        return hits.map(({ref, score}) => {
            const section = manualSections[Number(ref)];
            const run = longestRun(wordsOf(query), wordsOf(section.title + " " + section.text)).length;
            const isQuoted = run >= QUOTED_WORDS && section.location.startsWith("troubleshooting/");
            return {section, score: Math.sqrt(score) * Math.max(1, run) * (MINOR.test(section.location) ? 0.5 : isQuoted ? 3 : 1)};
        }).sort((a, b) => b.score - a.score).map((hit) => hit.section);
    }

    /** @param {string} tag @param {(Node | string)[]} children */
    function element(tag, ...children) {
        const made = document.createElement(tag);
        made.append(...children);
        return made;
    }

    /** @param {string[]} query @param {string} text */
    function excerpt(query, text) {
        const parts = text.split(/([\p{L}\p{N}]+)/u); /* the words are at the odd indexes */
        const run = longestRun(query, wordsOf(text));
        const start = run.end - run.length;
        const from = Math.max(0, start - 8);
        const shown = parts.slice(2 * from, 2 * (from + EXCERPT_WORDS) + 1);
        const marked = shown.map((part, i) => i > 2 * (start - from) && i < 2 * (run.end - from) ? element("mark", part) : part);
        return element("p", from ? "…" : "", ...marked, 2 * from + shown.length < parts.length ? "…" : "");
    }

    /** @param {string[]} query @param {Section} section */
    function result(query, section) {
        const link = element("a", section.title === section.page ? section.page : `${section.page} › ${section.title}`);
        link.setAttribute("href", section.location);
        return element("li", link, excerpt(query, section.text));
    }

    const input = /** @type {HTMLInputElement} */ (document.querySelector("input"));
    input.value = new URLSearchParams(location.search).get("q") || "";
    const words = wordsOf(input.value);
    const found = words.length ? search(input.value) : [];
    document.getElementById("results")?.append(...found.slice(0, SHOWN).map((section) => result(words, section)));
    document.getElementById("count")?.replaceChildren(!words.length ? "Type a few words above, or paste an error message."
        : found.length > SHOWN ? `The best ${SHOWN} of ${found.length} sections:`
            : found.length ? "These sections match:" : "Nothing matches. Try other words.");
})();
