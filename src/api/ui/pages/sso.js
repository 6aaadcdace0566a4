/*
 * Single sign-on: the authorization code flow of OpenID Connect, with PKCE (RFC 7636). The host redeems the code, so this page
 * sees neither the client secret nor the ID token, and sends no request to another origin.
 */
import {change, get} from "./api.js";

/** @typedef {{name: string, url: string, client: string, scopes: string[]}} Issuer */

export const CALLBACK = "/ui/callback";
const PENDING = "kith.login"; /* in the storage of this tab, while the user is at the issuer */

/** @param {Uint8Array} bytes */
const base64url = (bytes) => btoa(String.fromCharCode(...bytes)).replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
const random = () => base64url(crypto.getRandomValues(new Uint8Array(32)));

/**
 * Sends the browser to the issuer.
 * @param {Issuer} issuer
 */
export async function beginLogin(issuer) {
    if (!isSecureContext)
        throw new Error("Single sign-on needs an https:// address, or 127.0.0.1.");
    const url = new URL((await get("/login/" + encodeURIComponent(issuer.name))).authorization_endpoint);
    const state = random();
    const verifier = random();
    const challenge = base64url(new Uint8Array(await crypto.subtle.digest("SHA-256", new TextEncoder().encode(verifier))));
    for (const [name, value] of Object.entries({
        response_type: "code", client_id: issuer.client, redirect_uri: location.origin + CALLBACK, scope: ["openid", ...issuer.scopes].join(" "),
        state, code_challenge: challenge, code_challenge_method: "S256",
    }))
        url.searchParams.set(name, value);
    sessionStorage.setItem(PENDING, JSON.stringify({issuer, state, verifier, page: location.pathname + location.search}));
    location.assign(url);
}

/**
 * Takes the issuer's response from the address, and returns to the page on which the login began.
 * @returns {Promise<string>} an API token
 */
export async function finishLogin() {
    const response = new URLSearchParams(location.search);
    /** @type {{issuer: Issuer, state: string, verifier: string, page: string} | null} */
    const pending = JSON.parse(sessionStorage.getItem(PENDING) || "null");
    sessionStorage.removeItem(PENDING);
    history.replaceState(null, "", pending?.page || "/ui/");
    if (!pending || response.get("state") !== pending.state)
        throw new Error("This login was not started in this tab. Try again.");
    if (response.has("iss") && response.get("iss") !== pending.issuer.url) /* RFC 9207 */
        throw new Error("The response comes from a different issuer.");
    if (!response.has("code"))
        throw new Error(`The issuer rejected the login: ${response.get("error_description") || response.get("error")}`);
    return (await change("POST", "/login", {
        issuer: pending.issuer.name, code: response.get("code"), code_verifier: pending.verifier, redirect_uri: location.origin + CALLBACK,
    })).token;
}
