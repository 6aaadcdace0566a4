#ifndef KITH_CONTROL_COPY_CONVERT_H
#define KITH_CONTROL_COPY_CONVERT_H
/*
 * Brings the volumes of a group into one copy set when a service asks for copies, and back into plain directories when
 * none does any more. Volumes that no service mounts stay as they are, so `kith down` keeps their copies.
 *
 *   ready      -> converting   by the home, as all steps
 *   converting -> switching    all but the latest changes are copied
 *   switching  -> ready        their users have stopped, and each volume is in its new place, or still in its old one
 *
 * After a failure the services go on, the volume's note has the reason, and the home tries again.
 */
#include "core/control/storage/volume_work.h"

#define CONVERT_RETRY        (1 * KITH_MIN)
#define CONVERT_RETRY_SWITCH (1 * KITH_HOUR) /* each such attempt stops the services */
#define CONVERT_LEAVE                                                                              \
    (10 * KITH_SEC) /* before copies are given up: `kith down` removes one service at a time */

void copy_convert_settle(struct volume_work *w);

#endif
