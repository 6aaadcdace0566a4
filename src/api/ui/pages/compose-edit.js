/*
 * Adds a route to the text of a Compose file, and keeps its comments, order and quoting. It follows the indentation of block mappings, and
 * declines any other layout. The host parses the result, and the user confirms the difference.
 */

/** @typedef {{at: number, end: number, indent: number, value: string}} Entry a key's line, the end and indentation of its block, and its inline value */

const indentOf = (/** @type {string} */ line) => line.search(/\S/);
const hasContent = (/** @type {string} */ line) => /^\s*[^\s#]/.test(line);
const isBlock = (/** @type {Entry} */ entry) => !hasContent(entry.value);

/** @param {string[]} lines @param {Entry} parent @param {string} key @returns {Entry | null} */
function findEntry(lines, parent, key) {
    for (let at = parent.at + 1; at < parent.end; at++) {
        const match = /^ *(["']?)([\w.<-]+)\1 *:(?:\s+(.*))?$/.exec(lines[at]);
        if (match?.[2] !== key || indentOf(lines[at]) !== parent.indent)
            continue;
        const entry = {at, end: at + 1, indent: parent.indent + 2, value: match[3] || ""};
        for (let i = at + 1; i < parent.end; i++) {
            if (!hasContent(lines[i]))
                continue;
            if (indentOf(lines[i]) <= parent.indent && !/^ *- /.test(lines[i])) /* a list need not be indented */
                break;
            if (entry.end === at + 1)
                entry.indent = indentOf(lines[i]);
            entry.end = i + 1;
        }
        return entry;
    }
    return null;
}

/**
 * Turns a single route into a list first.
 * @param {string[]} lines @param {Entry} ingress @param {string} route
 */
function appendRoute(lines, ingress, route) {
    const pad = " ".repeat(ingress.indent);
    const head = lines[ingress.at].slice(0, lines[ingress.at].length - ingress.value.length);
    const body = lines.slice(ingress.at + 1, ingress.end);
    if (isBlock(ingress)) {
        const isList = /^ *-(\s|$)/.test(body.find(hasContent) || "-");
        lines.splice(ingress.at + 1, body.length, ...isList ? body : [pad + "-", ...body.map((line) => line && "  " + line)], `${pad}- ${route}`);
    } else if (/^\[\s*[{\]]/.test(ingress.value)) {
        lines[ingress.at] = `${head}[${route}, ${ingress.value.slice(1)}`;
    } else if (ingress.value.startsWith("{") && !body.length) {
        lines.splice(ingress.at, 1, head.trimEnd(), `${pad}- ${ingress.value}`, `${pad}- ${route}`);
    } else {
        return false;
    }
    return true;
}

/** @param {string[]} lines */
const rootOf = (lines) => ({at: -1, end: lines.length, indent: 0, value: ""});

/**
 * A route's port must be declared. Where that cannot be done, the host's error says so.
 * @param {string[]} lines @param {string} name of the service @param {number} port
 */
function exposePort(lines, name, port) {
    const services = findEntry(lines, rootOf(lines), "services");
    const service = services && findEntry(lines, services, name);
    if (!service)
        return;
    const [expose, ports, merge] = ["expose", "ports", "<<"].map((key) => findEntry(lines, service, key));
    if ([expose, ports].some((entry) => entry && lines.slice(entry.at, entry.end).join().split(/\D+/).includes(String(port))))
        return;
    if (expose && isBlock(expose))
        lines.splice(expose.end, 0, `${" ".repeat(expose.indent)}- ${port}`);
    else if (expose?.value.startsWith("["))
        lines[expose.at] = lines[expose.at].replace("[", `[${port}, `);
    else if (!expose && !merge)
        lines.splice(service.at + 1, 0, `${" ".repeat(service.indent)}expose: [${port}]`);
}

/** @param {string} text @param {string} name of the service @param {string} route a flow mapping @param {number} port @returns {string | null} */
export function withRoute(text, name, route, port) {
    const lines = text.split(/\r?\n/);
    const path = ["services", name, "x-kith", "ingress"];
    const joined = () => lines.join(text.includes("\r\n") ? "\r\n" : "\n");
    exposePort(lines, name, port);
    let parent = rootOf(lines);
    for (const [depth, key] of path.entries()) {
        const entry = findEntry(lines, parent, key);
        /* A new key would hide the one that a merge brings in. */
        const mayInherit = !entry && text.includes(key) && (findEntry(lines, parent, "<<") || findEntry(lines, parent, "extends"));
        if (!isBlock(parent) || mayInherit || (!entry && depth < 2))
            return null;
        if (!entry) {
            const added = [...path.slice(depth).map((each) => each + ":"), "- " + route];
            lines.splice(parent.at + 1, 0, ...added.map((line, i) => " ".repeat(parent.indent + 2 * i) + line));
            return joined();
        }
        parent = entry;
    }
    return appendRoute(lines, parent, route) ? joined() : null;
}
