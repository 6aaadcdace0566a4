/* Searches the stored output of services on all hosts, including that of former instances. */
import {get} from "./api.js";

const PARALLEL = 4; /* instances that are read at once */
const PAGE_LINES = 4096; /* the most that a host returns */

/** @typedef {{services: string[], grep: string, since: string, until: string, stream: string, limit: number}} Query */
/** @typedef {{instance: string, service: string, slot: string, node: string, node_name: string, last: string, running: boolean}} Source */
/** @typedef {{time: string, stream: string, text: string, offset: number, gap?: string, source: Source}} Line */
/** @typedef {{lines: Line[], older: boolean, warnings: string[]}} Result */

/**
 * Times have one format, so they compare as text.
 * @param {Line} a
 * @param {Line} b
 */
function byTime(a, b) {
    if (a.time !== b.time)
        return a.time < b.time ? -1 : 1;
    return a.source === b.source ? a.offset - b.offset : a.source.instance < b.source.instance ? -1 : 1;
}

/** @param {string} service @param {Result} result @returns {Promise<Source[]>} */
async function sourcesOf(service, result) {
    const stored = await get(`/services/${encodeURIComponent(service)}/logs`);
    for (const host of stored.missing)
        result.warnings.push(`${host.node_name} ${host.reason}: output of ${service} may be missing.`);
    if (stored.missing_hosts > stored.missing.length)
        result.warnings.push(`${stored.missing_hosts - stored.missing.length} more hosts could not be searched.`);
    if (stored.omitted)
        result.warnings.push(`The ${stored.omitted} oldest instances of ${service} were not searched.`);
    if (!stored.logs.length)
        result.warnings.push(`No host that was searched has output of ${service}.`);
    return stored.logs;
}

/**
 * Whether output up to this time is too old to be shown.
 * @param {string} time
 * @param {Query} query
 * @param {Result} result
 */
function isCutOff(time, query, result) {
    const full = result.lines.length >= query.limit && time < result.lines[0].time;
    result.older = result.older || full;
    return full;
}

/**
 * Reads backwards, and keeps the newest lines of all sources.
 * @param {Source} source
 * @param {Query} query
 * @param {Result} result
 * @param {() => boolean} wanted
 */
async function searchSource(source, query, result, wanted) {
    const path = `/services/${encodeURIComponent(source.service)}/logs/${source.instance}?`;
    const filters = Object.entries({grep: query.grep, since: query.since, until: query.until, stream: query.stream}).filter(([, value]) => value);
    let oldest = source.last;
    for (let offset = 0, more = true; more && wanted() && !isCutOff(oldest, query, result);) {
        const page = await get(path + [...filters, ["node", source.node], ["last", Math.min(query.limit + 1, PAGE_LINES)], ["offset", offset]]
            .map(([name, value]) => `${name}=${encodeURIComponent(value)}`).join("&"));
        const all = result.lines.concat(page.lines.map((/** @type {Line} */ line) => ({...line, source}))).sort(byTime);
        result.older = result.older || all.length > query.limit;
        result.lines = all.slice(-query.limit);
        more = page.more && (!page.lines.length || result.lines.some((line) => line.source === source && line.offset === page.lines[0].offset));
        oldest = page.lines[0]?.time || oldest;
        offset = page.offset;
    }
}

/**
 * The newest `limit` lines that match. It throws if the query or a service is refused; a host that fails is a warning.
 * @param {Query} query
 * @param {() => boolean} wanted false once nobody waits for the result
 * @returns {Promise<Result>}
 */
export async function searchLogs(query, wanted) {
    /** @type {Result} */
    const result = {lines: [], older: false, warnings: []};
    const sources = (await Promise.all(query.services.map((service) => sourcesOf(service, result)))).flat();
    sources.sort((a, b) => a.last < b.last ? -1 : 1);
    await Promise.all(Array.from({length: PARALLEL}, async () => {
        for (let source; (source = sources.pop());) {
            try {
                await searchSource(source, query, result, wanted);
            } catch (error) {
                const refused = /** @type {import("./api.js").Refused} */ (error);
                if (refused.status === 400 || refused.status === 403)
                    throw error;
                result.warnings.push(`The output of ${source.service}/${source.slot} on ${source.node_name} is missing: ${refused.message}`);
            }
        }
    }));
    return result;
}
