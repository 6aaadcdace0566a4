/* Requests to this peer: /api/v1, and signing in. */

/** What the peer said no with; `code` is empty when it could not be reached. */
export class Refused extends Error {
    /** @param {number} status @param {string} code @param {string} text */
    constructor(status, code, text) {
        super(text);
        this.status = status;
        this.code = code;
    }
}

/** @typedef {{needed: boolean, signed_in: boolean, reads: boolean, possible: boolean, by_roles: boolean, name: string, version: string}} Session */

const TRIES = 10;

/* The browser sends the cookie to every port of this host. It is valid only with this key, which only this origin has. */
const KEY = "kith.session-key";
let unstored = ""; /* where the browser refuses storage */

function sessionKey() {
    try {
        return localStorage.getItem(KEY) || unstored;
    } catch {
        return unstored;
    }
}

/** @param {string} key */
export function keepKey(key) {
    try {
        localStorage.setItem(KEY, key);
    } catch {
        unstored = key;
    }
}

/**
 * An event stream cannot have headers, so its key is in the query.
 * @param {string} path below /api/v1, with a query
 */
export function openStream(path) {
    const key = sessionKey();
    return new EventSource("/api/v1" + path + (key && "&session_key=" + key));
}

/**
 * A page makes more requests at once than a role may allow in a second. Those that are told to wait have done nothing.
 * @param {string} path
 * @param {RequestInit} options
 * @returns {Promise<Response>}
 */
async function patiently(path, options) {
    for (let tries = 1; ; tries++) {
        const answer = await fetch(path, options);
        if (answer.status !== 429 || tries === TRIES)
            return answer;
        await new Promise((go) => setTimeout(go, 500 + 1000 * Math.random()));
    }
}

/**
 * @param {string} path
 * @param {RequestInit} [options]
 * @returns {Promise<{data: any, kept: number}>} `kept`: when it was told, in ms, of an answer that a browser without connection kept; else 0
 */
export async function ask(path, options) {
    let answer;
    try {
        answer = await patiently(path, {credentials: "same-origin", ...options, headers: {"X-Kith-Session-Key": sessionKey()}});
    } catch {
        throw new Refused(0, "", "this host does not respond");
    }
    const text = await answer.text();
    /** @type {any} */
    let data = null;
    if (answer.ok && (answer.headers.get("Content-Type") || "").startsWith("application/yaml"))
        return {data: text, kept: 0};
    try {
        data = text ? JSON.parse(text) : null;
    } catch {
        data = {error: {code: "unreadable", text: text.slice(0, 500)}};
    }
    if (!answer.ok || data?.error?.code) /* the `error` of an operation is data */
        throw new Refused(answer.status, data?.error?.code || "", data?.error?.text || `the host responded with ${answer.status}`);
    return {data, kept: Number(answer.headers.get("X-Kith-Kept") || 0)};
}

/** @param {string} path below /api/v1 @returns {Promise<any>} */
export async function get(path) {
    return (await ask("/api/v1" + path)).data;
}

/**
 * Changes something; the answer names the command.
 * @param {string} method
 * @param {string} path below /api/v1
 * @param {any} [body] text as it is, all else as JSON
 * @returns {Promise<any>}
 */
export async function change(method, path, body) {
    const text = typeof body === "string" ? body : body === undefined ? undefined : JSON.stringify(body);
    return (await ask("/api/v1" + path, {method, body: text})).data;
}

/** @returns {Promise<Session>} */
export async function readSession() {
    return (await ask("/ui/session")).data;
}

/** @param {string} token @returns {Promise<Session>} */
export async function signIn(token) {
    const {key, ...session} = (await ask("/ui/session", {method: "POST", body: token})).data;
    keepKey(key);
    return session;
}

export async function signOut() {
    await ask("/ui/session", {method: "DELETE"});
    keepKey("");
}
