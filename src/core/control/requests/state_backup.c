#include "core/control/requests/state_backup.h"

#include "core/state/journal.h"
#include "core/state/state.h"
#include "core/wire/text.h"
#include "lib/base/mem.h"

static void remove_pending(struct state_backups *b, uint32_t index)
{
    mem_free((void *)(uintptr_t)b->pending[index].path.data);
    b->pending[index] = b->pending[--b->count];
}

void state_backups_deinit(struct state_backups *b)
{
    while (b->count)
        remove_pending(b, 0);
}

/* The backup starts once all acknowledged writes, and those of this step, are on disk. */
static void request_backup(struct state_backups *backups, struct turn *t, const struct incoming *in,
                           struct bytes path)
{
    struct pending_backup *w = &backups->pending[backups->count++];
    uint64_t previous_wait = effects_wait(t->out, state_unstored_token(t->state));

    *w = (struct pending_backup){.id = ++backups->last_id,
                                 .route = in->route,
                                 .correlation = in->envelope->correlation,
                                 .path = bytes_of(mem_copy(path.data, path.len), path.len)};
    effects_add(t->out, &(struct effect){.kind = EFFECT_BACKUP,
                                         .wait = t->out->wait,
                                         .backup = {.number = w->id, .path = w->path}});
    effects_wait(t->out, previous_wait);
}

void backup_receive(struct state_backups *backups, struct turn *t, const struct incoming *in)
{
    struct arena mem = {0};
    struct backup request;
    struct wire_error err;

    if (backup_decode(&request, in->payload, &mem, &err))
        turn_fail(t, in, FAIL_CODE_BAD_REQUEST, "%s: %s", err.field, err.why);
    else if (in->socket != SOCKET_LOCAL)
        turn_fail(t, in, FAIL_CODE_NOT_ALLOWED,
                  "a backup must be requested on the host itself, through the daemon's socket");
    else if (request.path.data[0] != '/')
        turn_fail(t, in, FAIL_CODE_BAD_REQUEST, "the path of a backup must be absolute");
    else if (backups->count == STATE_BACKUPS_MAX)
        turn_fail(t, in, FAIL_CODE_BUSY, "other backups are being written: try again");
    else
        request_backup(backups, t, in, request.path);
    arena_deinit(&mem);
}

static void reply_backed_up(struct turn *t, const struct incoming *in, struct bytes path,
                            uint64_t bytes)
{
    struct buf text = {0}, out = {0};

    buf_printf(&text, "wrote " BYTES_FMT ": %llu bytes", BYTES_ARG(path),
               (unsigned long long)bytes);
    struct backed_up reply = {
        .path = path, .bytes = bytes, .text = wire_text_clip(buf_bytes(&text), BACKED_UP_TEXT_MAX)};

    backed_up_encode(&out, &reply);
    turn_reply(t, in, WIRE_BACKED_UP, buf_bytes(&out), /* wait= */ 0);
    buf_deinit(&text);
    buf_deinit(&out);
}

void state_backup_on_done(struct state_backups *b, struct turn *t, const struct event_backed_up *e)
{
    for (uint32_t k = 0; k < b->count; k++) {
        struct envelope envelope = {.correlation = b->pending[k].correlation};
        struct incoming in = {.envelope = &envelope, .route = b->pending[k].route};

        if (b->pending[k].id != e->number)
            continue;
        if (e->why.len)
            turn_fail(t, &in, FAIL_CODE_REJECTED, "no backup was made: " BYTES_FMT,
                      BYTES_ARG(e->why));
        else
            reply_backed_up(t, &in, b->pending[k].path, e->bytes);
        journal_add(t->journal, t->wall_us / KITH_MS, e->why.len ? "backup-failed" : "backup",
                    b->pending[k].path, BYTES_FMT, BYTES_ARG(e->why));
        remove_pending(b, k);
        return;
    }
}
