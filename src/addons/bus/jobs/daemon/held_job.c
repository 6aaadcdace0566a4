#include "addons/bus/jobs/daemon/held_job.h"

#include "addons/bus/jobs/queue_stream.h"

#include <inttypes.h>
#include <stdio.h>

#define RENEWAL_INTERVAL (JOB_LEASE / 4)

static void send_ack(struct gateway *g, struct bytes to, const char *text)
{
    struct nats *n = gateway_bus_nats(g);

    if (n)
        nats_publish(n, (struct nats_message){.subject = to, .payload = bytes_str(text)});
}

static void send_nak(struct gateway *g, struct bytes to, int64_t delay_ms)
{
    char text[64];

    snprintf(text, sizeof(text), "-NAK {\"delay\": %" PRId64 "000000}", delay_ms);
    send_ack(g, to, delay_ms ? text : "-NAK");
}

static void renew_hold(struct gateway *g, void *user)
{
    struct held_job *j = user;

    send_ack(g, j->message.reply, "+WPI");
    gateway_timer_set(g, &j->renewal, clock_now_us() + RENEWAL_INTERVAL, renew_hold, j);
}

void held_job_init(struct gateway *g, struct held_job *j, const struct nats_frame *f,
                   const struct nats_delivery *d, void *user)
{
    *j = (struct held_job){.delivery = *d};
    j->message =
        (struct nats_message){.subject = bytes_str(arena_str(&j->mem, f->subject)),
                              .reply = arena_bytes(&j->mem, f->reply),
                              .headers = arena_bytes(&j->mem, nats_frame_lines(f->headers)),
                              .payload = arena_bytes(&j->mem, f->payload)};
    job_label_read(&j->label, &j->message, d);
    result_slot_init(&j->result, j->label.owner, ulid_text(&j->label.id).s, &j->mem, user);
    gateway_timer_set(g, &j->renewal, clock_now_us() + RENEWAL_INTERVAL, renew_hold, j);
    g->busy_n++;
}

void held_job_end(struct gateway *g, struct held_job *j, int64_t delay_ms)
{
    if (delay_ms == HELD_JOB_DONE)
        send_ack(g, j->message.reply, "+ACK");
    else
        send_nak(g, j->message.reply, delay_ms);
    gateway_timer_cancel(g, &j->renewal);
    result_slot_deinit(&j->result);
    arena_deinit(&j->mem);
    g->busy_n--;
}

void held_job_refuse(struct gateway *g, const struct nats_frame *f, int64_t delay_ms)
{
    send_nak(g, f->reply, delay_ms);
}

struct result_record held_job_failure(struct held_job *j, enum gateway_error error, const char *why)
{
    struct buf body = {0};

    gateway_error_print(&body, error, why);
    struct result_record ret = {.status = gateway_error_status(error),
                                .body = arena_bytes(&j->mem, buf_bytes(&body)),
                                .job_seq = j->delivery.seq};

    buf_deinit(&body);
    return ret;
}
