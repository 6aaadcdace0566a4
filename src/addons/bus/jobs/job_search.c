#include "addons/bus/jobs/job_search.h"

#define IDLE_MAX    KITH_MIN /* after which a search yields its slot to any other */
#define REQUEUE_MAX KITH_MIN /* longer than the timeouts of `kith bus queue retry` */

/* Returns NULL if the slot is taken. Older ids win, because most new ones get their result soon. */
static struct job_search *find_or_start_search(struct job_searches *all,
                                               const struct missing_result *m)
{
    struct job_search *s =
        &all->slots[(unsigned)(m->id.b[14] << 8 | m->id.b[15]) % JOB_SEARCH_SLOTS];
    bool is_own = ulid_equal(&s->id, &m->id);

    if (!is_own && ulid_ms(&s->id) <= ulid_ms(&m->id) && !ulid_is_zero(&s->id) &&
        m->read_us < s->asked_us + IDLE_MAX)
        return NULL;
    if (!is_own || s->record_seq != m->record_seq)
        *s = (struct job_search){.id = m->id,
                                 .record_seq = m->record_seq,
                                 .since_us = m->read_us + (m->is_reopened ? REQUEUE_MAX : 0)};
    s->asked_us = m->read_us;
    return s;
}

bool job_search_is_gone(struct job_searches *all, const struct missing_result *m, json_t *report)
{
    struct job_search *s = m->origin.queue ? find_or_start_search(all, m) : NULL;

    if (!s || !queue_report_is_from(report, s->since_us, m->read_us))
        return false;
    struct queue_contents queue = queue_report_contents(report, m->origin.queue);
    bool may_be_delayed = m->origin.is_delayed && !m->record_seq && queue.delayed;

    if (!queue.is_known || (!s->is_bounded && may_be_delayed))
        return false;
    if (!s->is_bounded || queue.last_seq < s->max_seq) /* The latter is a new queue of that name. */
        s->max_seq = queue.last_seq;
    s->is_bounded = true;
    return !queue.jobs || queue.first_seq > s->max_seq;
}
