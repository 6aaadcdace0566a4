#include "addons/bus/jobs/result_record.h"

#include "addons/bus/wire/bus_names.h"
#include "api/http/compression.h"

#include <inttypes.h>
#include <sodium.h>

#define COMPRESS_FROM_BYTES 1024
#define DIGEST_BYTES        16
#define STATUS_MAX          599

#define STATUS   "Kith-Status"
#define TYPE     "Content-Type"
#define ENCODING "Content-Encoding"
#define FAILURES "Kith-Failures"
#define JOB_SEQ  "Kith-Job-Sequence"
#define DIGEST   "Kith-Digest"

struct bytes result_record_subject(struct bytes owner, const char *key, struct arena *mem)
{
    return bytes_str(arena_printf(mem, BUS_RESULT "%s." BYTES_FMT, key, BYTES_ARG(owner)));
}

static void print_fields(struct buf *out, const struct result_record *r)
{
    buf_printf(out, STATUS ": %u\r\n" FAILURES ": %" PRIu32 "\r\n" JOB_SEQ ": %" PRIu64 "\r\n",
               r->status, r->failures, r->job_seq);
    if (r->content_type.len)
        buf_printf(out, TYPE ": " BYTES_FMT "\r\n", BYTES_ARG(r->content_type));
}

struct digest {
    char hex[2 * DIGEST_BYTES + 1];
};

static struct digest compute_digest(struct bytes subject, const struct result_record *r)
{
    crypto_generichash_state state;
    uint8_t hash[DIGEST_BYTES];
    struct buf head = {0};
    struct digest ret;

    buf_printf(&head, BYTES_FMT "\r\n", BYTES_ARG(subject));
    print_fields(&head, r);
    buf_str(&head, "\r\n");
    crypto_generichash_init(&state, NULL, 0, sizeof(hash));
    crypto_generichash_update(&state, head.data, head.len);
    crypto_generichash_update(&state, r->body.data, r->body.len);
    crypto_generichash_final(&state, hash, sizeof(hash));
    sodium_bin2hex(ret.hex, sizeof(ret.hex), hash, sizeof(hash));
    buf_deinit(&head);
    return ret;
}

struct nats_message result_record_encode(struct bytes subject, const struct result_record *r,
                                         struct arena *mem)
{
    struct nats_message ret = {.subject = subject, .payload = r->body};
    struct buf headers = {0}, packed = {0};

    print_fields(&headers, r);
    buf_printf(&headers, DIGEST ": %s\r\n", compute_digest(subject, r).hex);
    if (r->body.len >= COMPRESS_FROM_BYTES && compression_encode(&packed, CODING_ZSTD, r->body) &&
        packed.len < r->body.len) {
        buf_str(&headers, ENCODING ": zstd\r\n");
        ret.payload = arena_bytes(mem, buf_bytes(&packed));
    }
    ret.headers = arena_bytes(mem, buf_bytes(&headers));
    buf_deinit(&headers);
    buf_deinit(&packed);
    return ret;
}

static bool decompress_body(struct bytes *body, struct arena *mem)
{
    struct buf plain = {0};
    bool ok = compression_decode(&plain, CODING_ZSTD, *body, RESULT_BODY_MAX) == 0;

    if (ok)
        *body = arena_bytes(mem, buf_bytes(&plain));
    buf_deinit(&plain);
    return ok;
}

bool result_record_decode(struct result_record *ret, const struct nats_message *m,
                          struct arena *mem)
{
    uint64_t status, failures;

    *ret = (struct result_record){.content_type = nats_frame_header(m->headers, TYPE),
                                  .body = m->payload};
    if (!nats_number_read(&status, nats_frame_header(m->headers, STATUS)) ||
        !nats_number_read(&failures, nats_frame_header(m->headers, FAILURES)) ||
        !nats_number_read(&ret->job_seq, nats_frame_header(m->headers, JOB_SEQ)) ||
        status < RESULT_DONE || status > STATUS_MAX || failures > UINT32_MAX)
        return false;
    ret->status = (unsigned)status;
    ret->failures = (uint32_t)failures;
    if (nats_frame_header(m->headers, ENCODING).len && !decompress_body(&ret->body, mem))
        return false;
    return bytes_equal_str(nats_frame_header(m->headers, DIGEST),
                           compute_digest(m->subject, ret).hex);
}
