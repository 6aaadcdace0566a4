/* A stack's domains and their certificates. A new domain is an edit of the stored Compose file. */
import {confirm} from "./actions.js";
import {advised} from "./alerts.js";
import {change} from "./api.js";
import {withRoute} from "./compose-edit.js";
import {deploySource, readSource} from "./deploy.js";
import {note} from "./dialog.js";
import {button, choiceField, empty, missing, panel, said, serviceLink, sheet, state, textField} from "./parts.js";
import {openSignIn} from "./sign.js";
import {EVERY_MS, owns, siteLink} from "./stacks.js";
import {allowed, use} from "./state.js";
import {h} from "./view.js";

/** @typedef {import("./stacks.js").Stack} Stack */
/** @typedef {import("./stacks.js").Certificate} Certificate */

/** @type {Record<string, import("./parts.js").Tone>} */
const TONES = {valid: "good", off: "off", failing: "bad", expired: "bad"};

/** @param {Stack} stack @param {{host: string, service: string, port: string}} typed */
async function planDomain(stack, {host, service, port}) {
    const route = `{host: ${JSON.stringify(host.trim().toLowerCase()).replaceAll("$", "$$$$")}, port: ${Number(port)}}`;
    const source = await readSource(stack.name);
    /* Routes in one file could replace those in another. */
    const routed = source.files.filter((file) => file.compose.includes("ingress"));
    for (const file of routed.length > 1 ? [] : routed.length ? routed : source.files) {
        const compose = withRoute(file.compose, service, route, Number(port));
        if (compose)
            return deploySource(stack.name, source, {path: file.path, compose});
    }
    throw new Error(`This file's layout cannot be edited automatically. Under Compose file, add this to x-kith.ingress of ${service}:\n- ${route}`);
}

/** @param {Stack} stack */
function addDomain(stack) {
    const typed = {host: "", service: (stack.services.find((s) => !s.volumes.length) || stack.services[0]).name, port: ""};
    confirm({
        title: "Add a domain", does: "Show the plan",
        field: () => [
            textField("Domain", typed, "host", {required: true, placeholder: "shop.example.com"}),
            choiceField("Service", typed, "service", stack.services.map((s) => [s.name, s.name])),
            textField("Port in the container", typed, "port", {type: "number", min: 1, max: 65535, required: true}),
        ],
        preview: () => ["A public route is added to the Compose file. The passwords and allow lists of other routes do not apply to it.",
            "The domain's DNS record must point to a host of this cluster."],
        run: () => planDomain(stack, typed),
    });
}

/** @param {Certificate} c */
function retry(c) {
    confirm({
        title: `Order a certificate for ${c.name}`, does: "Retry", preview: () => ["The order is repeated now. The CA limits the number of failed orders."],
        run: async () => note("good", said((await change("POST", "/certs/retry", {name: c.name})).text)),
    });
}

/** @param {Stack} stack */
export function domainsTab(stack) {
    const all = use("/certs", undefined, EVERY_MS);
    if (!all.data)
        return missing(all, openSignIn);
    const add = stack.services.length > 0 && allowed("run", "stack:" + stack.name) && button("Add a domain", () => addDomain(stack), {class: "main"});
    /** @type {string[]} */
    const problems = use("/ingress", undefined, EVERY_MS).data?.problems || [];
    return sheet("Domains", all.data.filter((/** @type {Certificate} */ c) => owns(stack, c)), {
        Domain: siteLink,
        Service: (c) => serviceLink(c.service),
        Certificate: (c) => [state(TONES[c.state] || "wait", c.state), h("div", {class: "quiet"}, advised(c.message || "")),
            c.state === "failing" && allowed("run", "cluster") && button("Retry", () => retry(c))],
        Issuer: (c) => said(c.issuer || "–"),
        Expires: (c) => c.expires?.slice(0, 10) || "–",
    }, problems.map((text) => h("p", {class: "problem"}, said(text))), add) || panel("Domains", empty("No domain leads to this stack yet."), add);
}
