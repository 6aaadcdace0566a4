#ifndef KITH_REMOTE_REMOTE_STEPS_H
#define KITH_REMOTE_REMOTE_STEPS_H
/* Runs the steps of provision.h on hosts, and collects the errors. Private to src/client/remote. */
#include "client/remote/provision.h"

#define FOR_HOSTS(h, p)                                                                            \
    for (struct provision_host *h = (p)->hosts; (h) < (p)->hosts + (p)->hosts_n; (h)++)

/* Adds a line to the errors, and returns false. */
bool steps_fail(struct provision *p, const char *format, ...) __attribute__((format(printf, 2, 3)));
void steps_progress(struct provision *p, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Starts a constant command as root, in h->session. */
void steps_start(struct provision *p, struct provision_host *h, const char *command, int input);
/* Starts a function of steps.sh as root, with the proxy in its environment. */
void steps_start_function(struct provision *p, struct provision_host *h, const char *function);
/* Waits for the session. A failure is reported as "HOST: WHAT: its errors", then the remedy. */
bool steps_finish(struct provision *p, struct provision_host *h, const char *what,
                  const char *remedy);

/* Opens the connection, and reads the host's system facts and clock. Returns false with the errors of ssh in *why. */
bool steps_survey(struct provision *p, struct provision_host *h, struct buf *why);
/* Reads the state of all hosts concurrently. */
bool steps_refresh(struct provision *p);

/* Whether the host has been set up before. Its daemon may be stopped. */
bool steps_is_member(const struct provision_host *h);
/* Whether this run is to make it a member. */
bool steps_is_new(const struct provision_host *h);

#endif
