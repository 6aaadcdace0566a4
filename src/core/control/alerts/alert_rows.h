#ifndef KITH_CONTROL_ALERT_ROWS_H
#define KITH_CONTROL_ALERT_ROWS_H
/*
 * The rows of table alert, and when each expires (proto/alert.toml). An alert has one row for its whole life, under an
 * id that every host derives in the same way. So an alert that both sides of a partition raised is one alert
 * afterwards.
 *
 *   rules            the rules that users applied
 *   alert/ID         an active or resolved alert
 *   told/ID          the receivers that were notified
 *   ack/ID           an acknowledgement
 *   silence/ULID     a silence
 *   more/NODE        the number of alerts over the limit
 *   turn/RECEIVER    the host that notifies this receiver
 */
#include "core/state/state.h"
#include "core/state/turn.h"
#include "core/wire/gen/alert.h"

#define ALERT_PREFIX          "alert/"
#define ALERT_PREFIX_NOTIFIED "told/"
#define ALERT_PREFIX_ACK      "ack/"
#define ALERT_PREFIX_SILENCE  "silence/"
#define ALERT_PREFIX_OVERFLOW "more/"
#define ALERT_PREFIX_SENDER   "turn/"

/* Row lifetime; an active alert is rewritten before it expires. */
#define ALERT_ROW_TTL (7 * 24 * KITH_HOUR)

struct alert {
    uint64_t id;
    struct alert_row row;
    int64_t expires_ms;
};

/* Returns all alerts, including resolved ones, sorted by id, in `mem`. */
struct alert *alert_rows_load(const struct state *state, struct arena *mem, uint32_t *ret_n);

struct bytes alert_key(const char *prefix, uint64_t id, struct arena *mem);
/* Parses 1 to 16 hexadecimal digits. Returns false on any other text. */
bool alert_id_parse(struct bytes text, uint64_t *ret);

/* Decodes the row with this key into `mem`. Returns false if it is missing or malformed. */
bool alert_row_get(const struct state *state, struct bytes key, const struct wire_struct *type,
                   void *ret, struct arena *mem);
/* Writes a row that expires after `keep_us`, or never if that is 0. Returns the same codes as state_put(). */
int alert_row_put(struct turn *t, struct bytes key, const struct wire_struct *type,
                  const void *value, kith_time keep_us);

/* Returns the number of alerts over the limit, which have no rows. */
uint32_t alert_rows_count_overflow(const struct state *state, struct arena *mem);

#endif
