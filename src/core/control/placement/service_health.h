#ifndef KITH_CONTROL_SERVICE_HEALTH_H
#define KITH_CONTROL_SERVICE_HEALTH_H
/*
 * Decides whether a service is healthy. Alert rules get the result as metrics (alerts/alert_inputs.h). `kith status`
 * and the dashboard get it as service_info.condition. None of them compares instance counts itself.
 *
 * The conditions `misplaced` and `blocked` need a pass over all hosts, so only the response to get_services adds them.
 */
#include "core/control/catalog/catalog.h"
#include "core/wire/gen/client.h"

/* The number of desired slots whose instance neither serves nor has completed. */
uint32_t service_count_missing(const struct catalog *c, const struct service *s);
/* An instance that has crashed repeatedly, or NULL. It makes the service degraded even while it runs. */
const struct instance *service_health_find_crashing(const struct catalog *c,
                                                    const struct service *s);

enum service_condition service_health_condition(const struct catalog *c, const struct service *s);

#endif
