#include "daemon/archivist.h"
#include "core/audit/audit_head.h"
#include "daemon/actor_message.h"
#include "daemon/store/audit_files.h"
#include "lib/os/clock.h"

static void add(struct report *r, const char *directory, const struct effect_audit *e)
{
    struct event_audited *ret = &r->event.audited;
    struct audit_head head;
    struct audit_files_added added;
    int problem = audit_files_add(directory, e, clock_wall_us() / KITH_MS, &added);
    ret->kept_from = added.kept_from;
    ret->astray = added.astray;
    ret->filing = true;
    if (problem != 0)
        ret->why = arena_bytes(&r->mem, bytes_str(strerror(-problem)));
    else if (e->lines.len > 0 && audit_head_read(&head, e->head))
        ret->filed = head.of.number;
}

static void read_page(struct report *r, const char *directory, const struct effect_audit *e)
{
    struct event_audited *ret = &r->event.audited;
    struct buf lines = {0}, out = {0};
    struct get_audit question;
    struct audit_page page;
    struct wire_error err;
    int problem = get_audit_decode(&question, e->question, &r->mem, &err) != 0
                      ? -EBADMSG
                      : audit_files_read(&page, &lines, directory, &question);
    if (problem == 0) {
        audit_page_encode(&out, &page);
        ret->answer = arena_bytes(&r->mem, buf_bytes(&out));
    } else if (problem == AUDIT_FILES_ROTATED) {
        ret->unread = bytes_str("its oldest lines were removed while they were read: try again");
    } else {
        ret->unread = arena_bytes(&r->mem, bytes_str(strerror(-problem)));
    }
    buf_deinit(&lines);
    buf_deinit(&out);
}

static void take(zsock_t *pipe, const char *directory, struct job *j)
{
    const struct effect_audit *e = &j->effects.items[0].audit;
    struct report *r = report_new(EVENT_AUDITED);
    r->event.audited.request = e->request;
    if (e->head.len > 0)
        add(r, directory, e);
    if (e->request != 0)
        read_page(r, directory, e);
    mail_send(pipe, r);
    job_free(j);
}

static void actor(zsock_t *pipe, void *arg)
{
    struct buf directory = {0};
    bool end = false;
    buf_printf(&directory, "%s/" AUDIT_FILES_DIRECTORY, (const char *)arg);
    zsock_signal(pipe, 0);
    while (!end) {
        zmq_poll(&(zmq_pollitem_t){.socket = zsock_resolve(pipe), .events = ZMQ_POLLIN}, 1, -1);
        for (struct job *j; (j = mail_receive(pipe, &end)) != NULL;)
            take(pipe, buf_cstr(&directory), j);
    }
    buf_deinit(&directory);
    mail_end(pipe);
}

zactor_t *archivist_new(const char *data)
{
    return zactor_new(actor, (void *)(uintptr_t)data);
}
