#include "core/control/alerts/alert_list.h"

#include "core/state/cluster_time.h"
#include "core/wire/wire_metric.h"

#include <string.h>

const struct silence_info *alert_list_silences(const struct turn *t, struct arena *mem,
                                               uint32_t *ret_n)
{
    const struct bytes prefix = bytes_str(ALERT_PREFIX_SILENCE);
    struct silence_info *list = arena_array(mem, SILENCE_LIST_SILENCES_MAX_ITEMS, sizeof(*list));
    struct alert_silence_row silence;
    struct wire_error err;
    uint32_t n = 0;

    for (const struct row *row = state_first(t->state, TABLE_ID_ALERT, prefix);
         row && n < SILENCE_LIST_SILENCES_MAX_ITEMS; row = state_next(t->state, row, prefix)) {
        struct bytes id = bytes_of(row->key.data + prefix.len, row->key.len - prefix.len);

        if (id.len > SILENCE_INFO_ID_MAX ||
            alert_silence_row_decode(&silence, arena_bytes(mem, row->value), mem, &err) != 0 ||
            silence.until_ms <= cluster_time_now(t->state) / KITH_MS)
            continue;
        list[n++] = (struct silence_info){.id = arena_bytes(mem, id),
                                          .matcher = silence.matcher,
                                          .until_ms = silence.until_ms,
                                          .by = silence.by,
                                          .why = silence.why};
    }
    *ret_n = n;
    return list;
}

static bool silence_matches(struct bytes pattern, const struct alert_row *row, struct arena *mem)
{
    const char *both =
        arena_printf(mem, BYTES_FMT "/" BYTES_FMT, BYTES_ARG(row->rule), BYTES_ARG(row->subject));

    return metric_matches(pattern, row->rule) || metric_matches(pattern, row->subject) ||
           metric_matches(pattern, bytes_str(both));
}

/* Earlier versions recorded callers on the local socket as "local". */
static bool is_user_name(struct bytes by)
{
    return by.len && !bytes_equal_str(by, "local");
}

struct alert_info alert_list_describe(const struct turn *t, const struct alert *alert,
                                      const struct silence_info *silences, uint32_t silences_n,
                                      struct arena *mem)
{
    const struct alert_row *row = &alert->row;
    struct alert_ack_row ack;
    struct alert_info ret = {
        .id = bytes_str(arena_printf(mem, "%016llx", (unsigned long long)alert->id)),
        .rule = row->rule,
        .subject = row->subject,
        .severity = row->severity,
        .since_ms = row->since_ms,
        .resolved_ms = row->resolved_ms,
        .text = row->text,
        .advice = row->advice,
        .series = row->series,
    };

    if (alert_row_get(t->state, alert_key(ALERT_PREFIX_ACK, alert->id, mem), &alert_ack_row_struct,
                      &ack, mem) &&
        ack.at_ms >= row->since_ms)
        ret.acked_by = is_user_name(ack.by) ? ack.by : bytes_str("somebody");
    for (uint32_t i = 0; i < silences_n; i++) {
        if (silences[i].until_ms > ret.silenced_until_ms &&
            silence_matches(silences[i].matcher, row, mem))
            ret.silenced_until_ms = silences[i].until_ms;
    }
    return ret;
}
