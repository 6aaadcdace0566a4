#ifndef KITH_DEPLOY_DEPLOY_PROGRESS_H
#define KITH_DEPLOY_DEPLOY_PROGRESS_H
/*
 * Shows the progress of a deploy on standard error. A terminal gets one line for each service, which is redrawn. A log
 * gets a line for each change.
 *
 * The steps of a normal start, such as a check that fails at first, read like errors. So the reason for a wait is
 * shown only once no service has made progress for DEPLOY_PROGRESS_QUIET.
 */
#include "core/wire/gen/stack.h"
#include "lib/base/time.h"

#define DEPLOY_PROGRESS_QUIET (10 * KITH_SEC)

struct deploy_progress;

struct deploy_progress *deploy_progress_new(uint32_t services);
/* The lines stay on the screen. */
void deploy_progress_free(struct deploy_progress *p);

/* After each poll, update every service and then draw. Print nothing else before the last draw. */
void deploy_progress_update(struct deploy_progress *p, uint32_t index,
                            const struct stack_service *s, kith_time now_us);
void deploy_progress_draw(struct deploy_progress *p);

#endif
