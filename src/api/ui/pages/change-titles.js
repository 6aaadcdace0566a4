/* Titles for a list of changes. The deploys of a stack have nearly the same text, so their titles name the release. */
import {authorOf, saidOf} from "./health.js";
import {stackPath} from "./stacks.js";
import {use} from "./state.js";

/** @typedef {import("./health.js").Command} Command */

const STACKS_MAX = 10; /* each costs a request */

/** @param {Command[]} commands the newest first @returns {(c: Command) => {title: string, author: string}} */
export function changeTitles(commands) {
    const stacks = commands.map((c) => c.args.stack).filter(Boolean);
    const existing = new Set(stacks.length ? use("/stacks").data?.map((/** @type {{name: string}} */ s) => s.name) : []);
    /** @type {import("./releases.js").Release[]} */
    const releases = [...new Set(stacks)].filter((name) => existing.has(name)).slice(0, STACKS_MAX)
        .flatMap((name) => use(`/${stackPath(name)}/releases`, (e) => e.what === "command").data || []);
    return (c) => {
        const r = releases.find((each) => each.id === c.id);
        if (!r)
            return {title: saidOf(c), author: authorOf(c)};
        const commit = r.commit ? ` (${r.commit.slice(0, 7)})` : "";
        const effects = saidOf(c).split(", ").filter((phrase) => !phrase.startsWith("unchanged ")).join(", ") || "nothing changed";
        return {title: `${c.args.stack} #${r.release}${commit}, ${r.description}: ${effects}`, author: r.by === c.author ? authorOf(c) : r.by};
    };
}
