/**
 * For scripts/bench flags: node bench_flags.js FOLDER URL, where FOLDER has OpenFeature's packages.
 * Prints what flagd's in-process evaluator takes for the same flags, and whether OpenFeature's own OFREP client reads Kith's.
 */
const load = require("module").createRequire(process.argv[2] + "/");
const { FlagdCore } = load("@openfeature/flagd-core");
const { OpenFeature } = load("@openfeature/server-sdk");
const { OFREPProvider } = load("@openfeature/ofrep-provider");

const users = Array.from({ length: 4096 }, (_, i) => i.toString(16).padStart(8, "0") + "-0000-4000-8000-000000000000");
const share = { fractional: [["on", 5], ["off", 95]] };
const targeting = {
    plain: undefined,
    rollout: share,
    listed: { if: [{ in: [{ var: "targetingKey" }, users.slice(0, 1000)] }, "on", share] },
};

/**
 * @param {string} name
 * @returns {number} microseconds of processor for one evaluation
 */
function cost(name) {
    const core = new FlagdCore();
    const flag = { state: "ENABLED", variants: { on: true, off: false }, defaultVariant: "off", targeting: targeting[name] };
    const round = () => users.forEach((targetingKey) => core.resolveBooleanEvaluation(name, false, { targetingKey }));
    core.setConfigurations(JSON.stringify({ flags: { [name]: flag } }));
    for (let i = 0; i < 5; i++) round();
    const began = process.cpuUsage();
    for (let i = 0; i < 10; i++) round();
    return process.cpuUsage(began).user / (10 * users.length);
}

/** @returns {Promise<void>} */
async function main() {
    for (const name of Object.keys(targeting)) console.log(name, cost(name));
    await OpenFeature.setProviderAndWait(new OFREPProvider({ baseUrl: process.argv[3] }));
    const client = OpenFeature.getClient();
    const listed = await client.getBooleanDetails("listed", false, { targetingKey: users[0] });
    const absent = await client.getStringDetails("absent", "otherwise", {});
    const right = [listed.value, listed.reason === "TARGETING_MATCH", absent.errorCode === "FLAG_NOT_FOUND",
        (await client.getNumberValue("counter", -1)) === 0];
    console.log("wrong", right.filter((is) => !is).length);
    await OpenFeature.close();
}

main();
