/* Services grouped by stack, with their images, ports and volumes. */
import {empty, heading, hostLink, link, missing, said, sheet, state, when} from "./parts.js";
import {openSignIn} from "./sign.js";
import {use} from "./state.js";
import {h} from "./view.js";
import {count} from "./words.js";

/**
 * @typedef {{name: string, service: string, image: string, digest: string, state: string, ready: number, wanted: number,
 *     hosts: string[], ports: string[], volumes: string[], failure: string}} Member
 * @typedef {{name: string, deployed: string, by: string, origin: string, services: Member[], volumes: string[]}} Stack
 */

/** @type {Record<string, import("./parts.js").Tone>} */
const TONES = {starting: "wait", updating: "wait", removing: "wait", degraded: "bad", down: "bad", failed: "bad", stopped: "off"};

/** @param {string[]} items @param {(item: string) => import("./view.js").Child} show */
function lines(items, show) {
    return items.length ? items.map((item) => h("div", null, show(item))) : "–";
}

/** @param {Stack} stack */
function group(stack) {
    const about = h("p", {class: "quiet"}, "Deployed ", when(stack.deployed), stack.by ? [" by ", said(stack.by)] : null,
        stack.origin ? [" from ", said(stack.origin)] : null);
    if (!stack.services.length)
        return sheet(stack.name, stack.volumes, {"Retained volume": (name) => said(name)}, about);
    return sheet(stack.name, stack.services, {
        Service: (/** @type {Member} */ s) => link("services/" + encodeURIComponent(s.service), said(s.name), {class: "name"}),
        State: (s) => [state(TONES[s.state] || "good", s.state), s.failure ? h("div", {class: "quiet"}, said(s.failure)) : null],
        Ready: (s) => `${s.ready} of ${s.wanted}`,
        Image: (s) => s.image ? [said(s.image), h("div", {class: "quiet", title: s.digest}, s.digest.slice(7, 19))] : "–",
        Hosts: (s) => lines(s.hosts, hostLink),
        Ports: (s) => lines(s.ports, said),
        Volumes: (s) => lines(s.volumes, said),
    }, about);
}

/** @type {import("./app.js").Page} */
export function page() {
    const all = use("/stacks", undefined, 5000);
    const head = heading("Stacks", all.data ? h("span", {class: "quiet", role: "status"}, count(all.data.length, "stack")) : null);
    if (!all.data)
        return {title: "Stacks", content: [head, missing(all, openSignIn)]};
    return {
        title: "Stacks",
        content: [head, all.data.length ? all.data.map(group)
            : empty("No stack yet. Run ", h("code", null, "kith deploy"), " in a directory with a Compose file.")],
    };
}
