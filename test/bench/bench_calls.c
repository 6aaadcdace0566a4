/*
 * The baseline for the RPC benchmark: a minimal client of the message bus. Like kith-bus, it reads one request per line
 * and prints one response per line, so the benchmark drives both in the same way.
 *
 *   bench-calls answer SUBJECT  echoes requests until it is killed
 *   bench-calls ask SUBJECT     sends one request per line, sequentially
 *
 * $KITH_MESSAGES is a directory written by `kith messages`.
 */
#include "addons/bus/nats/nats.h"
#include "lib/os/clock.h"
#include "lib/os/file.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static struct bytes part(struct buf *text, const char *name)
{
    struct buf path = {0};

    buf_printf(&path, "%s/%s", getenv("KITH_MESSAGES"), name);
    if (file_read(text, buf_cstr(&path), 65536))
        exit(1);
    buf_deinit(&path);
    while (text->len && text->data[text->len - 1] <= ' ')
        text->len--;
    return buf_bytes(text);
}

static int answer(struct nats *n, const char *subject)
{
    struct nats_frame f;

    nats_subscribe(n, subject, "q");
    for (;;) {
        int r = nats_next(n, &f, clock_now_us() + KITH_SEC);

        if (r == NATS_LOST)
            return 1;
        if (r == 0) {
            struct buf copy = {0};

            buf_append(&copy, f.reply.data, f.reply.len);
            buf_append(&copy, f.payload.data, f.payload.len);
            nats_publish(n, (struct nats_message){
                                .subject = bytes_of(copy.data, f.reply.len),
                                .payload = bytes_of(copy.data + f.reply.len, f.payload.len)});
            buf_deinit(&copy);
        }
    }
}

static int ask_each(struct nats *n, const char *subject)
{
    struct nats_frame f;
    char *line = NULL;
    size_t size = 0;
    ssize_t len;

    while ((len = getline(&line, &size, stdin)) > 0) {
        struct nats_message m = {.subject = bytes_str(subject),
                                 .payload = bytes_of(line, (size_t)len - 1)};

        if (nats_request(n, m, &f, clock_now_us() + 10 * KITH_SEC) || nats_frame_status(&f))
            return 1;
        printf(BYTES_FMT "\n", BYTES_ARG(f.payload));
        fflush(stdout);
    }
    free(line);
    return 0;
}

int main(int argc, char **argv)
{
    struct buf key = {0}, authority = {0}, servers = {0}, why = {0};
    struct bytes server = part(&servers, "messages-servers");
    struct nats_config c = {.servers = &server,
                            .servers_n = 1,
                            .key = part(&key, "messages.nk"),
                            .ca_pem = part(&authority, "messages-ca.pem"),
                            .name = bytes_str("$operator")};
    struct nats *n = argc == 3 ? nats_open(&c, clock_now_us() + 10 * KITH_SEC, &why) : NULL;

    if (!n) {
        fprintf(stderr, "bench-calls: %s\n", buf_cstr(&why));
        return 1;
    }
    return strcmp(argv[1], "answer") == 0 ? answer(n, argv[2]) : ask_each(n, argv[2]);
}
