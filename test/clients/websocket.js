// npm's nats.ws, as its manual has it: node websocket.js URL FOLDER, with the files that `kith bus credentials FOLDER` writes. In a browser,
// which has WebSocket, the authority is known to the browser instead.
"use strict";
const fs = require("fs");
const WebSocket = require("ws");
const [url, folder] = process.argv.slice(2);

globalThis.WebSocket = class extends WebSocket {
    constructor(at) {
        super(at, { ca: fs.readFileSync(folder + "/messages-ca.pem") });
    }
};
const { connect, nkeyAuthenticator, StringCodec } = require("nats.ws");

async function main() {
    const text = StringCodec();
    const client = await connect({ servers: url, authenticator: nkeyAuthenticator(fs.readFileSync(folder + "/messages.nk")) });
    const heard = client.subscribe("orders.>", { max: 1 });
    await client.flush();
    console.log("ready");
    for await (const message of heard)
        console.log(message.subject + " " + text.decode(message.data));
    client.publish("prices.tea", text.encode("3"));
    await client.drain();
}

main().catch((error) => {
    console.error(error.message);
    process.exitCode = 1;
});
