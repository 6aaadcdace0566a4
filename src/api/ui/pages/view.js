/* Draws a page from a description of it, and changes only what differs. Text is always text: nothing here reads markup. */

/**
 * @typedef {{tag: string, props: Record<string, any>, children: Array<VNode | string>, key: any}} VNode
 * @typedef {VNode | string | number | null | undefined | false | Array<any>} Child
 */

const SVG = "http://www.w3.org/2000/svg";
const SVG_TAGS = new Set(["svg", "g", "path", "circle", "rect", "line", "text", "polyline"]);

/** @type {WeakMap<Node, {props: Record<string, any>, key: any, tag: string}>} */
const known = new WeakMap();

const CONTROLS = /[\u0000-\u0008\u000b\u000c\u000e-\u001f\u007f-\u009f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069]/g;

/**
 * Control characters are invisible or reorder the text around them, so they are shown as escapes.
 * @param {string} text
 */
function visible(text) {
    return text.replace(CONTROLS, (c) => "\\u" + c.charCodeAt(0).toString(16).padStart(4, "0"));
}

/**
 * @param {Child[]} from
 * @param {Array<VNode | string>} to
 */
function flatten(from, to) {
    for (const child of from) {
        if (Array.isArray(child))
            flatten(child, to);
        else if (typeof child === "number")
            to.push(String(child));
        else if (child)
            to.push(typeof child === "string" ? visible(child) : child);
    }
    return to;
}

/**
 * An element. Props are attributes; `on...` are listeners; `style` is an object; `key` says which one it is among others. `made` is called
 * with the element each time that it was drawn; the children of one that is `foreign` are its own.
 * @param {string} tag
 * @param {Record<string, any> | null} [props]
 * @param {...Child} children
 * @returns {VNode}
 */
export function h(tag, props, ...children) {
    return {tag, props: props || {}, children: flatten(children, []), key: props?.key};
}

/**
 * @param {any} element
 * @param {string} name
 * @param {any} value
 * @param {any} was
 */
function set(element, name, value, was) {
    if (name.startsWith("on")) {
        if (was)
            element.removeEventListener(name.slice(2), was);
        if (value)
            element.addEventListener(name.slice(2), value);
    } else if (name === "style") {
        for (const each of Object.keys(was || {})) {
            if (!value || !(each in value))
                element.style.removeProperty(each);
        }
        for (const [each, is] of Object.entries(value || {}))
            element.style.setProperty(each, is);
    } else if (name === "value" || name === "checked") {
        if (element[name] !== value)
            element[name] = value;
    } else if (value === true) {
        element.setAttribute(name, "");
    } else if (value === false || value === null || value === undefined) {
        element.removeAttribute(name);
    } else {
        element.setAttribute(name, name === "title" ? visible(String(value)) : String(value));
    }
}

/** @param {VNode | string} node @returns {Node} */
function make(node) {
    if (typeof node === "string")
        return document.createTextNode(node);
    const element = SVG_TAGS.has(node.tag) ? document.createElementNS(SVG, node.tag) : document.createElement(node.tag);
    known.set(element, {props: {}, key: node.key, tag: node.tag});
    renew(element, node);
    return element;
}

/**
 * @param {Element} element
 * @param {VNode} node
 */
function renew(element, node) {
    const was = known.get(element)?.props || {};
    if (!node.props.foreign)
        render(element, node.children);
    for (const name of Object.keys(was)) {
        if (!(name in node.props))
            set(element, name, undefined, was[name]);
    }
    for (const [name, value] of Object.entries(node.props)) {
        if (name === "key" || name === "foreign" || name === "made")
            continue;
        if (value !== was[name] || name === "value" || name === "checked")
            set(element, name, value, was[name]);
    }
    known.set(element, {props: node.props, key: node.key, tag: node.tag});
    if (node.props.made)
        node.props.made(element);
}

/**
 * @param {Node} there
 * @param {VNode | string} node
 */
function fits(there, node) {
    if (typeof node === "string")
        return there.nodeType === Node.TEXT_NODE;
    const is = known.get(there);
    return is !== undefined && is.tag === node.tag && is.key === node.key;
}

/**
 * Makes the children of an element these.
 * @param {Element} parent
 * @param {Child[]} wanted
 */
export function render(parent, wanted) {
    const nodes = flatten(wanted, []);
    /** @type {Map<any, Node>} */
    const keyed = new Map();
    for (const child of parent.childNodes) {
        const key = known.get(child)?.key;
        if (key !== undefined)
            keyed.set(key, child);
    }
    const stay = keyed.size ? new Set(nodes.map((node) => typeof node === "string" ? undefined : node.key)) : null;
    for (const [key, child] of keyed) {
        if (!stay?.has(key))
            parent.removeChild(child); /* first of all: else those behind it would move, and be laid out and painted anew */
    }
    let at = parent.firstChild;
    for (const node of nodes) {
        const key = typeof node === "string" ? undefined : node.key;
        const same = key === undefined ? at : keyed.get(key);
        if (same && fits(same, node)) {
            if (same !== at)
                parent.insertBefore(same, at);
            else
                at = same.nextSibling;
            if (typeof node !== "string")
                renew(/** @type {Element} */ (same), node);
            else if (same.nodeValue !== node)
                same.nodeValue = node;
        } else {
            parent.insertBefore(make(node), at);
        }
    }
    while (at) {
        const next = at.nextSibling;
        parent.removeChild(at);
        at = next;
    }
}
