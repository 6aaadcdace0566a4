// Deploys a service, scales it, and prints its endpoints. See docs/guides/integrate/api-clients.md.
import createClient from "openapi-fetch";
import type {components, paths} from "./kith.js";

const kith = createClient<paths>({
    baseUrl: `${process.env.KITH_URL ?? "http://127.0.0.1:5486"}/api/v1`,
    headers: {Authorization: `Bearer ${process.env.KITH_TOKEN}`},
});

function unwrap<T>({data, error}: {data?: T; error?: components["schemas"]["Error"]}): T {
    if (data === undefined)
        throw new Error(`${error?.error.code}: ${error?.error.text}`);
    return data;
}

/** A change takes effect asynchronously. This waits for its outcome. */
async function finished({command}: components["schemas"]["Accepted"]): Promise<void> {
    const {state} = unwrap(await kith.GET("/commands/{command}", {params: {path: {command}, query: {wait: "1m"}}}));
    if (state !== "done")
        throw new Error(`the command ${command} has the state ${state}`);
}

const service = "hello-ts";
const count = 2;

await finished(unwrap(await kith.PUT("/services", {
    body: {service, ports: {http: "auto"}, run: {exec: ["/bin/sleep", "infinity"]}},
})));
await finished(unwrap(await kith.POST("/services/{service}/scale", {params: {path: {service}}, body: {count}})));

// A blocking query returns when the result differs from the one with that index.
for (let index: string | undefined; ;) {
    const result = await kith.GET("/services/{service}/endpoints", {params: {path: {service}, query: {passing: true, index}}});
    const endpoints = unwrap(result);
    if (endpoints.length === count) {
        for (const {node_name, addr, port} of endpoints)
            console.log(`${node_name} ${addr}:${port}`);
        break;
    }
    index = result.response.headers.get("X-Kith-Index") ?? undefined;
}
