#ifndef KITH_SHELL_ALERT_SENDER_H
#define KITH_SHELL_ALERT_SENDER_H
/*
 * The actor that acts on alerts outside of the state machine. It is created on first use. It sends notifications:
 *
 *     webhook       a POST of JSON (view/view_alerts.h); status 200 to 299 is success. Uses libcurl, loaded on demand.
 *                   No redirect is followed
 *     alertmanager  the same, to its API v2
 *     mail          through the host's own `sendmail`, which accepts the mail or reports an error
 *
 * It also runs remediation steps (remediator.h).
 *
 * Takes jobs (actor_message.h): EFFECT_NOTIFY, EFFECT_REMEDIATE. Sends reports: EVENT_NOTIFIED or EVENT_REMEDIATED, one
 * for each.
 */
#include "base/time.h"
#include "daemon/alerts/remediator.h"
#include <czmq.h>

#define ALERT_SENDER_MAX  8u /* at a time: there are no more receivers */
#define ALERT_SENDER_TIME (30 * KITH_SEC)

zactor_t *alert_sender_new(const struct remediator_config *mender); /* borrowed */

#endif
