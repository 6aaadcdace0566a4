/*
 * What the pages show, as this peer says it. A page names what it needs while it is drawn (use()); that is read, and read again when something
 * happened that it may be about. What happens is told by one stream, which is closed while nobody looks.
 */
import {ask, readSession, openStream} from "./api.js";
import {chosen, readChoices} from "./settings.js";

const SOON_MS = 150; /* several things mostly happen at once */
const APART = 15; /* a list that takes long to read is read so much more rarely */
const MAX_DELAY_MS = 5000; /* one stalled response must not freeze a live page */
const RETRY_MS = 3000;
const STALL_MS = 4000;

/** @typedef {{position: number, at: string, what: string, subject: string, text: string}} Happened */

/** @typedef {import("./api.js").Session} Session */

/** A thing that is read: `data` is null until it was once. */
export class Resource {
    /** @param {string} path */
    constructor(path) {
        this.path = path;
        /** @type {any} */
        this.data = null;
        /** @type {import("./api.js").Refused | null} */
        this.error = null;
        this.at = 0;
        this.kept = 0;
        this.used = 0;
        this.took = 0;
        this.dirty = true;
        this.reading = false;
        this.timer = 0;
        /** @type {((happened: Happened) => boolean) | null} */
        this.about = null;
    }

    /** Reads it again, soon. */
    touch() {
        this.dirty = true;
        if (this.timer || this.reading || this.used !== drawn || document.hidden)
            return;
        const due = this.at + Math.min(this.took * APART, MAX_DELAY_MS);
        this.timer = window.setTimeout(() => {
            this.timer = 0;
            void this.read();
        }, this.data === null && !this.error ? 0 : Math.max(SOON_MS, due - performance.now()));
    }

    async read() {
        const begin = performance.now();
        const stall = setTimeout(() => void probeHost(), STALL_MS);
        this.dirty = false;
        this.reading = true;
        try {
            const {data, kept} = await ask(this.path.startsWith("/v1/") ? this.path : "/api/v1" + this.path);
            this.data = data;
            this.kept = kept;
            this.error = null;
            seen(kept);
        } catch (error) {
            this.error = /** @type {import("./api.js").Refused} */ (error);
            if (!this.error.status)
                seen(-1);
            if (!this.error.status && link.live) /* otherwise the return of the stream repeats it */
                setTimeout(() => this.error && this.touch(), RETRY_MS);
            if (this.error.status === 403) {
                this.data = null;
                void noticeEnd();
            }
        }
        clearTimeout(stall);
        this.reading = false;
        this.at = performance.now();
        this.took = this.error?.status === 403 ? 0 : this.at - begin; /* after signing in, it is read at once */
        draw();
        if (this.dirty)
            this.touch();
    }
}

/** @type {Map<string, Resource>} */
const resources = new Map();
let drawn = 1; /* the number of this drawing */
let waits = false;
/** @type {() => void} */
let drawPage = () => {};

/** How it stands with the peer: `since` is when what is shown was told, in ms, while it cannot be reached; else 0. */
export const link = {live: false, since: 0};

/** The session has ended by itself, and nobody has signed in since. */
export const lapse = {is: false};

/** @type {Session} */
export const session = {needed: true, signed_in: false, reads: true, possible: true, by_roles: false, name: "", version: ""};

/** @param {number} kept -1: the peer does not answer */
function seen(kept) {
    if (kept > 0)
        link.since = kept;
    else if (kept === 0)
        link.since = 0;
    else if (!link.since)
        link.since = Date.now();
}

/** After how many ms everything is read again, when that was chosen; Infinity: by hand; 0: it is told as it happens. */
export function refreshes() {
    const every = chosen("refresh");
    return every === "hand" ? Infinity : 1000 * Number(every);
}

/** Draws the page again, before the browser's next picture. */
export function draw() {
    if (waits)
        return;
    waits = true;
    requestAnimationFrame(() => {
        waits = false;
        drawn++;
        drawPage();
        for (const [path, resource] of resources) {
            if (resource.used === drawn)
                continue;
            clearTimeout(resource.timer);
            resource.timer = 0;
            if (!resource.reading)
                resource.dirty = true;
            if (resource.used < drawn - 2000)
                resources.delete(path);
        }
    });
}

/**
 * Whether what was drawn by this number is in sight still.
 * @param {number} number
 */
export function isShown(number) {
    return number === drawn && !document.hidden;
}

/** The number of the drawing that is made now, or was last. */
export function drawing() {
    return drawn;
}

/**
 * What is at this path, for the page that is being drawn.
 * @param {string} path below /api/v1, or of a key, /v1/kv/...
 * @param {(happened: Happened) => boolean} [about] whether it may be another one now; without it: always
 * @param {number} [lasts] ms after which it is read again whatever happens
 * @returns {Resource}
 */
export function use(path, about, lasts) {
    let resource = resources.get(path);
    if (!resource) {
        resource = new Resource(path);
        resources.set(path, resource);
    }
    resource.used = drawn;
    resource.about = about || null;
    if (resource.dirty || (lasts && !resource.reading && performance.now() - resource.at > Math.max(lasts, refreshes())))
        resource.touch();
    return resource;
}

const RIGHTS_MS = 60000;

/**
 * Whether the user has one of these permissions on some object of a kind. The host decides on which.
 * @param {string[]} permissions @param {string} prefix
 */
function hasSomeRule(permissions, prefix) {
    /** @type {{may: string, on: string}[]} */
    const rules = (identity()?.roles || []).flatMap((/** @type {any} */ role) => role.rules);
    return !session.by_roles || rules.some((rule) => permissions.includes(rule.may) && (rule.on === "*" || rule.on.startsWith(prefix)));
}

export const writesKeys = () => hasSomeRule(["write", "run", "grant"], "key:");
export const deploysStacks = () => hasSomeRule(["run", "grant"], "stack:");

/**
 * Whether to offer something: the peer is asked what the roles of who has signed in allow. Who goes by none is offered all, and asked to sign in.
 * @param {string} right
 * @param {string} object such as service:web
 */
export function allowed(right, object) {
    return !session.by_roles || !!use(`/can?may=${right}&on=${encodeURIComponent(object)}`, () => false, RIGHTS_MS).data?.allowed;
}

/** Who has signed in with a token, and its roles; null while that is not known, and for who goes by none. */
export function identity() {
    return session.by_roles ? use("/whoami", () => false, RIGHTS_MS).data : null;
}

/** Everything that is shown is read again. */
export function touchAll() {
    for (const resource of resources.values())
        resource.touch();
}

/** @param {Happened} happened */
function tell(happened) {
    for (const resource of resources.values()) {
        if (!resource.about || resource.about(happened))
            resource.touch();
    }
}

/* ---- the stream ---- */

/** @type {EventSource | null} */
let source = null;
let position = "";
let retry = 0;

function close() {
    source?.close();
    source = null;
    clearTimeout(retry);
}

/** Follows what happens, in the way that was chosen. */
export function open() {
    close();
    if (document.hidden)
        return;
    if (refreshes()) {
        if (refreshes() < Infinity) {
            retry = window.setTimeout(() => {
                touchAll();
                open();
            }, refreshes());
        }
        return;
    }
    source = openStream("/changes?events" + (position && "&after=" + position));
    source.addEventListener("begin", (event) => {
        position = event.lastEventId;
        if (link.live)
            touchAll(); /* something was missed */
    });
    source.addEventListener("happened", (event) => {
        position = event.lastEventId;
        tell(JSON.parse(event.data));
    });
    source.addEventListener("changed", (event) => {
        tell({position: 0, at: "", what: "changed", subject: JSON.parse(event.data).service, text: ""});
    });
    source.onopen = () => {
        link.live = true;
        void noticeEnd();
        touchAll();
        draw();
    };
    source.onerror = () => {
        link.live = false;
        if (session.signed_in || session.reads) /* otherwise the host has refused the stream */
            seen(-1);
        draw();
        close();
        retry = window.setTimeout(open, RETRY_MS);
        void noticeEnd();
    };
}

let probing = false;

/** A silent host closes no connection, so the stream looks live. A trivial request tells it from a slow query. */
async function probeHost() {
    if (probing)
        return;
    probing = true;
    const timer = setTimeout(() => {
        link.live = false;
        link.since = link.since || Date.now() - 2 * STALL_MS;
        draw();
    }, STALL_MS);
    await readSession().catch(() => null);
    clearTimeout(timer);
    probing = false;
    if (!link.live)
        open();
}

let noticing = false;

/** A refusal, or a stream that ends or begins anew, may mean that the token was revoked or has expired. */
async function noticeEnd() {
    if (!session.signed_in || noticing)
        return;
    noticing = true;
    const now = await readSession().catch(() => session);
    if (!now.signed_in) {
        lapse.is = true;
        await renewSession();
        touchAll();
    }
    noticing = false;
}

/** Asks again who one is here. */
export async function renewSession() {
    try {
        Object.assign(session, await readSession());
        lapse.is = lapse.is && !session.signed_in;
        if (!session.signed_in && !session.reads)
            seen(0); /* no later request succeeds that would show it */
        await readChoices(session.signed_in);
    } catch {
        seen(-1);
    }
    for (const resource of resources.values()) {
        const stale = resource.error || session.by_roles;
        if (resource.error?.status === 403)
            resource.error = null; /* it was refused for the earlier session */
        if (stale)
            resource.touch();
    }
    draw();
}

/** @param {() => void} page draws what is there */
export function start(page) {
    drawPage = page;
    document.addEventListener("visibilitychange", () => {
        if (document.hidden) {
            close();
        } else {
            open();
            for (const resource of resources.values()) {
                if (resource.dirty)
                    resource.touch();
            }
        }
    });
    open();
    draw();
    void renewSession();
}
