#ifndef KITH_SHELL_ALERT_SENDER_H
#define KITH_SHELL_ALERT_SENDER_H
/*
 * What is done about alerts outside of the machine: an actor that is made when there is something to do. It tells
 * people:
 *
 *     webhook   a POST of JSON (view/alerts.h); an answer of 200 to 299 is good. By libcurl, which is loaded then. No
 *               redirect is followed
 *     mail      by the host's own `sendmail`, which takes it or says why not
 *
 * and takes steps of healing (mender.h).
 *
 * Takes jobs (actor_message.h): EFFECT_NOTIFY, EFFECT_MEND. Sends reports: EVENT_NOTIFIED or EVENT_MENDED, one for
 * each.
 */
#include "base/time.h"
#include "daemon/alerts/mender.h"
#include <czmq.h>

#define ALERT_SENDER_MAX  8u /* at a time: there are no more receivers */
#define ALERT_SENDER_TIME (30 * KITH_SEC)

zactor_t *alert_sender_new(const struct mender_config *mender); /* borrowed */

#endif
