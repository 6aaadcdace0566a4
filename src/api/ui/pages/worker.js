/*
 * Keeps the pages, and the last state that the peer told, for when it cannot be reached: then an answer says when it was told. What only those who
 * have signed in may see is not kept.
 */
const PAGES = "kith-pages-@HASH@";
const FILES = "@FILES@".split(" ");
const STATE = "kith-state";
const KEPT = /^\/api\/v1\/(status|members|stacks|services|jobs|instances|commands|graph|conflicts|info)$/;

/** @type {any} */
const worker = self;

worker.addEventListener("install", (/** @type {any} */ event) => {
    event.waitUntil(caches.open(PAGES).then((cache) => cache.addAll(["/ui/", ...FILES])).then(() => worker.skipWaiting()));
});

worker.addEventListener("activate", (/** @type {any} */ event) => {
    event.waitUntil(caches.keys().then((names) => Promise.all(
        names.filter((name) => name.startsWith("kith-pages-") && name !== PAGES).map((name) => caches.delete(name)))));
});

const APART_MS = 10000; /* a state is kept so often at most, however often it is read */

/** @param {Cache} cache @param {Request} request */
async function cachedAt(cache, request) {
    return Number((await cache.match(request))?.headers.get("X-Kith-Kept") || 0);
}

/** @param {Request} request */
async function askForState(request) {
    const cache = await caches.open(STATE);
    try {
        const answer = await fetch(request);
        if (answer.ok && Date.now() - await cachedAt(cache, request) > APART_MS) {
            const headers = new Headers({"Content-Type": "application/json", "X-Kith-Kept": String(Date.now())});
            await cache.put(request, new Response(await answer.clone().blob(), {headers}));
        }
        return answer;
    } catch (error) {
        const kept = await cache.match(request);
        if (kept)
            return kept;
        throw error;
    }
}

/** @param {Request} request */
async function askForPage(request) {
    try {
        return await fetch(request);
    } catch (error) {
        const kept = await caches.match("/ui/");
        if (kept)
            return kept;
        throw error;
    }
}

/** @param {Request} request */
async function askForFile(request) {
    return await caches.match(request) || fetch(request);
}

worker.addEventListener("fetch", (/** @type {any} */ event) => {
    const url = new URL(event.request.url);
    if (event.request.method !== "GET" || url.origin !== location.origin)
        return;
    if (event.request.mode === "navigate")
        event.respondWith(askForPage(event.request));
    else if (url.pathname.startsWith("/ui/files/"))
        event.respondWith(askForFile(event.request));
    else if (KEPT.test(url.pathname) && (!url.search || url.search === "?full"))
        event.respondWith(askForState(event.request));
});
