/* A program on a terminal in an instance, through POST /api/v1/instances/ID/exec. */
import {change} from "./api.js";

const INPUT_BYTES = 16384;
const IDLE_WAIT_MS = 4000;
const ECHO_WAIT_MS = 30;
const RETRIES = 15; /* a second apart; the host keeps a session for 30 s */

export class ExecSession {
    /** @param {string} instance @param {{rows: number, cols: number}} size is read for each request @param {(text: string) => void} print */
    constructor(instance, size, print) {
        this.path = `/instances/${instance}/exec`;
        this.size = size;
        this.print = print;
        /** @type {{session?: string, node?: string, input_from: number, output_from: number, errors_from: number}} */
        this.position = {input_from: 0, output_from: 0, errors_from: 0};
        /** @type {number[]} bytes that the host has not taken yet */
        this.input = [];
        this.decoder = new TextDecoder();
        this.closed = false;
        /** Abandons an idle poll. The host repeats its output in the next response. */
        this.wake = () => {};
    }

    /** @param {string} text */
    send(text) {
        this.input = this.input.concat([...new TextEncoder().encode(text)]);
        this.wake();
    }

    close() {
        this.closed = true;
        this.wake();
    }

    /** @param {object} fields */
    request(fields) {
        return change("POST", this.path, {...this.position, rows: this.size.rows, columns: this.size.cols, ...fields});
    }

    /** @returns {Promise<any>} null if it was woken */
    poll() {
        if (this.input.length)
            return this.request({input: btoa(String.fromCharCode(...this.input.slice(0, INPUT_BYTES))), wait_ms: ECHO_WAIT_MS});
        return new Promise((resolve, reject) => {
            this.wake = () => resolve(null);
            this.request({wait_ms: IDLE_WAIT_MS}).then(resolve, reject);
        });
    }

    async pollWithRetries() {
        for (let tries = 0; ; tries++) {
            try {
                return await this.poll();
            } catch (error) {
                const {status} = /** @type {import("./api.js").Refused} */ (error);
                if ((status >= 400 && status < 500) || tries === RETRIES || this.closed)
                    throw error;
                await new Promise((resolve) => setTimeout(resolve, 1000));
            }
        }
    }

    /** @param {any} response */
    accept({session, node, input_taken, output, errors}) {
        const [out, err] = [atob(output), atob(errors)];
        const {input_from, output_from, errors_from} = this.position;
        this.input.splice(0, input_taken - input_from);
        this.position = {session, node, input_from: input_taken, output_from: output_from + out.length, errors_from: errors_from + err.length};
        if (out || err)
            this.print(this.decoder.decode(Uint8Array.from(out + err, (c) => c.charCodeAt(0)), {stream: true}));
    }

    /** @param {string[]} argv @returns {Promise<number | null>} the exit status, or null after close() */
    async run(argv) {
        for (let response = await this.request({argv}); ; response = await this.pollWithRetries()) {
            if (response)
                this.accept(response);
            if (response?.ended || this.closed) {
                await this.request({end: true}).catch(() => {}); /* it also expires */
                return response?.ended ? response.status : null;
            }
        }
    }
}
