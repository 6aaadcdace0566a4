// An issuer for long_sso.py, from the npm package oidc-provider. It makes a new signing key at each start.
// usage: node oidc_issuer.mjs URL CLIENT_SECRET DASHBOARD_CALLBACK
import {generateKeyPairSync, randomUUID} from "node:crypto";
import Provider from "oidc-provider";

const [url, secret, callback] = process.argv.slice(2);
const key = generateKeyPairSync("rsa", {modulusLength: 2048}).privateKey.export({format: "jwk"});
const client = {application_type: "native", redirect_uris: ["http://127.0.0.1/callback", callback]};
const provider = new Provider(url, {
    clients: [
        {...client, client_id: "kith", client_secret: secret},
        {...client, client_id: "kith-public", token_endpoint_auth_method: "none"},
    ],
    jwks: {keys: [{...key, kid: randomUUID()}]},
    claims: {email: ["email"]},
    conformIdTokenClaims: false,
    findAccount: (_, id) => ({accountId: id, claims: () => ({sub: id, email: id + "@example.com"})}),
});

// Its development pages would load a font from the Internet.
provider.use(async (context, next) => {
    await next();
    if (typeof context.body === "string")
        context.body = context.body.replace(/@import url\([^)]*\);/g, "");
});
provider.listen(new URL(url).port, new URL(url).hostname, () => console.log("listening"));
