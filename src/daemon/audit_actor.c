#include "daemon/audit_actor.h"
#include "core/audit/audit_head.h"
#include "daemon/actor_message.h"
#include "daemon/store/audit_files.h"
#include "lib/os/clock.h"

/* In the report, `is_write` means that an append was attempted, `why` is its error, and `written_to` is the number of
 * the last line written. */
static void append_lines(struct report *r, const char *directory, const struct effect_audit *e)
{
    struct event_audited *ret = &r->event.audited;
    struct audit_head head;
    struct audit_files_added added;
    int error = audit_files_add(directory, e, clock_wall_us() / KITH_MS, &added);
    ret->retain_from = added.kept_from;
    ret->out_of_sequence = added.out_of_sequence;
    ret->is_write = true;
    if (error != 0)
        ret->why = arena_bytes(&r->mem, bytes_str(strerror(-error)));
    else if (e->lines.len > 0 && audit_head_read(&head, e->head))
        ret->written_to = head.chain.number;
}

/* Runs the encoded query e->query. The report gets the encoded page in `response`, or an error in `read_error`. */
static void read_page(struct report *r, const char *directory, const struct effect_audit *e)
{
    struct event_audited *ret = &r->event.audited;
    struct buf lines = {0}, out = {0};
    struct get_audit request;
    struct audit_page page;
    struct wire_error err;
    int error = get_audit_decode(&request, e->query, &r->mem, &err) != 0
                    ? -EBADMSG
                    : audit_files_read(&page, &lines, directory, &request);
    if (error == 0) {
        audit_page_encode(&out, &page);
        ret->response = arena_bytes(&r->mem, buf_bytes(&out));
    } else if (error == AUDIT_FILES_ROTATED) {
        ret->read_error =
            bytes_str("its oldest lines were removed while they were read: try again");
    } else {
        ret->read_error = arena_bytes(&r->mem, bytes_str(strerror(-error)));
    }
    buf_deinit(&lines);
    buf_deinit(&out);
}

static void handle_job(zsock_t *pipe, const char *directory, struct job *j)
{
    const struct effect_audit *e = &j->effects.items[0].audit;
    struct report *r = report_new(EVENT_AUDITED);
    r->event.audited.request = e->request;
    if (e->head.len > 0)
        append_lines(r, directory, e);
    if (e->request != 0)
        read_page(r, directory, e);
    actor_msg_send(pipe, r);
    job_free(j);
}

static void run_actor(zsock_t *pipe, void *arg)
{
    struct buf directory = {0};
    bool end = false;
    buf_printf(&directory, "%s/" AUDIT_FILES_DIRECTORY, (const char *)arg);
    zsock_signal(pipe, 0);
    while (!end) {
        zmq_poll(&(zmq_pollitem_t){.socket = zsock_resolve(pipe), .events = ZMQ_POLLIN}, 1, -1);
        for (struct job *j; (j = actor_msg_receive(pipe, &end)) != NULL;)
            handle_job(pipe, buf_cstr(&directory), j);
    }
    buf_deinit(&directory);
    actor_msg_send_exit(pipe);
}

zactor_t *audit_actor_new(const char *data)
{
    return zactor_new(run_actor, (void *)(uintptr_t)data);
}
