#ifndef KITH_CONTROL_PATH_SURVEY_H
#define KITH_CONTROL_PATH_SURVEY_H
/*
 * Serves the request place_by_paths: asks every host what it has of the host paths of a stack (mount_requests.h), and
 * responds with the choice of placement/path_placement.h. The hosts are asked concurrently, each about one service at a
 * time. A host that has not finished within PATH_SURVEY_TIMEOUT counts as unreachable.
 */
#include "core/state/turn.h"

#define PATH_SURVEYS_MAX    16
#define PATH_SURVEY_TIMEOUT (8 * KITH_SEC) /* less than an HTTP request waits */

struct control;

struct path_surveys { /* valid when zeroed */
    struct path_survey *first;
    uint32_t count;
};

void path_survey_deinit(struct path_surveys *all);

/* These handle the report of another host and of this one. They return false if it belongs to another module. */
bool path_survey_on_response(struct control *c, struct turn *t, const struct incoming *in);
bool path_survey_on_result(struct control *c, struct turn *t, const struct event_data_moved *e);
/* Responds to the requests that are complete or have timed out. Returns the next deadline. */
kith_time path_survey_reconcile(struct control *c, struct turn *t);

#endif
