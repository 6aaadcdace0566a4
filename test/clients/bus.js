// npm's nats, as its manual has it: node bus.js SERVER FOLDER, with the two files that `kith bus credentials FOLDER` writes.
"use strict";
const fs = require("fs");
const { connect, nkeyAuthenticator, StringCodec } = require("nats");

const COUNT = 100;

async function main(server, folder) {
    const text = StringCodec();
    const client = await connect({
        servers: server,
        authenticator: nkeyAuthenticator(fs.readFileSync(folder + "/messages.nk")),
        tls: { caFile: folder + "/messages-ca.pem" },
    });
    const manager = await client.jetstreamManager(), stream = client.jetstream();
    await manager.streams.add({ name: "JOBS", subjects: ["jobs.>"] });
    for (let i = 0; i < COUNT; i++)
        await stream.publish("jobs.new", text.encode("job " + i));
    await manager.consumers.add("JOBS", { durable_name: "worker", ack_policy: "explicit" });
    const worker = await stream.consumers.get("JOBS", "worker");
    const taken = [];
    for await (const message of await worker.fetch({ max_messages: COUNT, expires: 20000 })) {
        taken.push(text.decode(message.data));
        message.ack();
    }
    await client.drain();
    console.log(JSON.stringify({ taken: taken.length, first: taken[0], last: taken[taken.length - 1] }));
}

main(...process.argv.slice(2)).catch((error) => {
    console.error(error.message);
    process.exitCode = 1;
});
