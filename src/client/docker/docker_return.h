#ifndef KITH_DOCKER_DOCKER_RETURN_H
#define KITH_DOCKER_DOCKER_RETURN_H
/*
 * Undoes an import that has not committed, at whatever step it has ended. It can be interrupted and repeated too. The
 * journal (docker_session.h) has these keys:
 *
 *     volumes      those that the import creates
 *     is_new       the stack has no data of its own, and no variables
 *     paused       the containers that a rehearsal pauses
 *     stopped      the containers that the switch stops, in the order of their start
 *     policies     the restart policies that it turns off, by container
 *     verifying    instances may run
 *     committed    clients may have written. A power loss can bring the hold back, so this key decides
 */
#include "client/docker/docker_session.h"

enum docker_return_result { DOCKER_NOT_BEGUN, DOCKER_RETURNED, DOCKER_COMMITTED };

/* Returns an exit status, and has reported any error on stderr. */
int docker_return_run(struct docker_session *s, enum docker_return_result *ret);

#endif
