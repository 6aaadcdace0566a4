/* A snapshot counts as saved or restored only if every chunk has arrived. The connection is scripted. */
#include "addons/bus/server/bus_grow.h"

#include "test.h"

#define STATUS(code)                                                                               \
    {                                                                                              \
        .headers = bytes_str("NATS/1.0 " #code "\r\n\r\n")                                         \
    }
#define DATA(text)                                                                                 \
    {                                                                                              \
        .payload = bytes_str(text)                                                                 \
    }

static const struct nats_frame *script;
static struct buf delivered;

int __wrap_nats_next(struct nats *n, struct nats_frame *ret, kith_time until_us);
int __wrap_nats_reply_empty(struct nats *n, const struct nats_frame *f, kith_time until_us);
int __wrap_nats_request(struct nats *n, struct nats_message m, struct nats_frame *ret,
                        kith_time until_us);

int __wrap_nats_next(struct nats *n, struct nats_frame *ret, kith_time until_us)
{
    (void)n, (void)until_us;
    *ret = *script++;
    return 0;
}

int __wrap_nats_reply_empty(struct nats *n, const struct nats_frame *f, kith_time until_us)
{
    (void)n, (void)f, (void)until_us;
    return 0;
}

int __wrap_nats_request(struct nats *n, struct nats_message m, struct nats_frame *ret,
                        kith_time until_us)
{
    (void)__wrap_nats_next(n, ret, until_us);
    if (!nats_frame_status(ret))
        buf_printf(&delivered, "[" BYTES_FMT "]", BYTES_ARG(m.payload));
    return 0;
}

static int save(const struct nats_frame *frames)
{
    FILE *file = tmpfile();

    script = frames;
    int status = grow_receive_chunks(&(struct bus_link){0}, file);

    fclose(file);
    return status;
}

static int restore(const struct nats_frame *responses, kith_time deadline_us)
{
    char snapshot[] = "rows";
    FILE *file = fmemopen(snapshot, 4, "r");

    script = responses;
    buf_reset(&delivered);
    int status = grow_send_chunks(&(struct bus_link){.deadline_us = deadline_us}, "to", file);

    fclose(file);
    return status;
}

/* The stream is deleted once its snapshot is saved. */
static void an_aborted_snapshot_is_not_saved(void **state)
{
    (void)state;
    assert_int_equal(save((struct nats_frame[]){DATA("rows"), DATA("")}), KITH_DONE);
    assert_int_equal(save((struct nats_frame[]){DATA("rows"), STATUS(204)}), KITH_DONE);
    assert_int_equal(save((struct nats_frame[]){DATA("ro"), STATUS(408)}), KITH_FAILED);
    assert_int_equal(save((struct nats_frame[]){DATA("ro"), STATUS(500)}), KITH_FAILED);
    assert_int_equal(save((struct nats_frame[]){DATA("")}), KITH_FAILED);
}

static void a_chunk_without_a_responder_is_sent_again(void **state)
{
    (void)state;
    const struct nats_frame late[] = {STATUS(503), STATUS(503), DATA(""), DATA("{}")};

    assert_int_equal(restore(late, KITH_NEVER), KITH_DONE);
    assert_string_equal(buf_cstr(&delivered), "[rows][]");
    assert_int_equal(restore(late, /* deadline_us= */ 0), KITH_FAILED);
    assert_int_equal(restore((struct nats_frame[]){DATA("-ERR 'storage failure'")}, KITH_NEVER),
                     KITH_FAILED);
    assert_int_equal(restore((struct nats_frame[]){DATA(""), DATA("{\"error\":{}}")}, KITH_NEVER),
                     KITH_FAILED);
    buf_deinit(&delivered);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_aborted_snapshot_is_not_saved),
        cmocka_unit_test(a_chunk_without_a_responder_is_sent_again),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
