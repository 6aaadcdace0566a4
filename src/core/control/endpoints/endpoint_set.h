#ifndef KITH_CONTROL_ENDPOINT_SET_H
#define KITH_CONTROL_ENDPOINT_SET_H
/*
 * The state of service discovery on this host, apart from the catalog's instances. It groups the modules of this
 * directory, which depend on each other.
 */
#include "core/control/endpoints/check_ttl.h"
#include "core/control/endpoints/checkrun.h"
#include "core/control/endpoints/failover.h"
#include "core/control/endpoints/lookups.h"
#include "core/control/endpoints/maintenance.h"
#include "core/control/endpoints/registration.h"
#include "core/control/endpoints/relayed.h"

struct endpoint_set {                   /* A zeroed struct is valid and empty. */
    struct registrations registrations; /* endpoints that Kith did not start */
    kith_time
        orphan_probe_us; /* Next probe of dead hosts' registrations (orphaned_registrations.h). */
    struct check_ttl ttl;
    struct checkrun run; /* Runs the checks of registrations. */
    struct maintenance maintenance;
    struct lookups lookups;   /* Publishes endpoints to applications. */
    struct failover failover; /* Remote clusters that stand in for local services. */
    struct relayed relayed;   /* Mesh routes to and from remote clusters. */
};

#endif
