#ifndef KITH_SHELL_ALERT_SENDER_H
#define KITH_SHELL_ALERT_SENDER_H
/*
 * The actor that acts on alerts outside of the state machine. It is created on first use. It sends notifications:
 *
 *     webhook       a POST of JSON (formats/view/view_alerts.h); status 200 to 299 is success. Uses libcurl, loaded on
 *                   demand. No redirect is followed
 *     alertmanager  the same, to its API v2
 *     mail          through the host's own `sendmail`, which accepts the mail or reports an error
 *
 * It also runs the remediation steps that are local to a host, each as a separate program:
 *
 *     clean   kith-run clean DATA, see workload/runner/disk_space.h. The first line of its standard error is the step's
 *             result
 *     hook    HOOK FLOW SUBJECT, if the daemon has a hook. Exit status 0 is success, and its output is only logged
 *
 * Takes jobs (actor_message.h): EFFECT_NOTIFY, EFFECT_REMEDIATE. Sends reports: EVENT_NOTIFIED or EVENT_REMEDIATED, one
 * for each.
 */
#include "lib/base/time.h"

#include <czmq.h>

struct remediator_config { /* all borrowed */
    const char *data, *kith_run;
    const char *hook; /* NULL: none */
};

#define ALERT_SENDER_MAX     8u /* concurrent operations; as many as there can be receivers */
#define ALERT_SENDER_TIMEOUT (30 * KITH_SEC)

zactor_t *alert_sender_new(const struct remediator_config *config); /* borrowed */

#endif
