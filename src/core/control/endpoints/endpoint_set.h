#ifndef KITH_CONTROL_ENDPOINT_SET_H
#define KITH_CONTROL_ENDPOINT_SET_H
/*
 * Everything that can be looked up in addition to the catalog's instances: the interdependent parts of this directory.
 */
#include "core/control/endpoints/check_ttl.h"
#include "core/control/endpoints/checkrun.h"
#include "core/control/endpoints/failover.h"
#include "core/control/endpoints/lookups.h"
#include "core/control/endpoints/maintenance.h"
#include "core/control/endpoints/registration.h"
#include "core/control/endpoints/relayed.h"

struct endpoint_set {                   /* a zeroed one is valid and empty */
    struct registrations registrations; /* endpoints that Kith did not start */
    kith_time
        bereft_us; /* when those of lost peers are asked again, see orphaned_registrations.h */
    struct check_ttl roll;
    struct checkrun run;            /* checks of these */
    struct maintenance maintenance; /* what is not to be used */
    struct lookups lookups;         /* what is told to applications */
    struct failover failover;       /* others that answer in their place */
    struct relayed relayed;         /* what the mesh has to do with other clusters */
};

#endif
