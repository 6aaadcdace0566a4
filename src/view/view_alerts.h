#ifndef KITH_VIEW_ALERTS_H
#define KITH_VIEW_ALERTS_H
/* The notifications that alert receivers get (docs/guides/operate/alerting.md). Names and texts from users are
 * escaped. */
#include "base/buf.h"
#include "wire/gen/alert.h"

#define ALERTS_MAIL_MAX 50u /* the rest is counted */
#define ALERTS_VALID_MS                                                                            \
    INT64_C(300000) /* outlasts several failed resends, and the loss of the sender */

/* {"text": ..., "alerts": [...], "more": N}: `text` is what chats show; each alert is as `kith alerts -o json` has
 * it. */
void view_alerts_webhook(struct buf *out, const struct alert_list *list);

/*
 * The body of POST /api/v2/alerts (Alertmanager's OpenAPI specification, postableAlerts). A firing alert ends
 * ALERTS_VALID_MS after `now_ms` unless it is sent again.
 */
void view_alerts_alertmanager(struct buf *out, const struct alert_list *list,
                              const struct ulid *cluster, int64_t now_ms);

/* A whole message, with its header. */
void view_alerts_mail(struct buf *out, const struct alert_list *list, struct bytes to);

#endif
