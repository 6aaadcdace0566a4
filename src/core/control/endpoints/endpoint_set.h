#ifndef KITH_CONTROL_ENDPOINT_SET_H
#define KITH_CONTROL_ENDPOINT_SET_H
/*
 * The state of service discovery on this host, apart from the catalog's instances. It groups the modules of this
 * directory, which depend on each other.
 */
#include "core/control/endpoints/check_ttl.h"
#include "core/control/endpoints/checkrun.h"
#include "core/control/endpoints/discovery.h"
#include "core/control/endpoints/failover.h"
#include "core/control/endpoints/maintenance.h"
#include "core/control/endpoints/registration.h"
#include "core/control/endpoints/remote_mesh.h"

struct endpoint_set {                   /* A zeroed struct is valid and empty. */
    struct registrations registrations; /* endpoints that Kith did not start */
    /* Next probe of dead hosts' registrations (orphaned_registrations.h). */
    kith_time orphan_probe_us;
    struct check_ttl check_ttl;
    struct checkrun check_runner; /* Runs the checks of registrations. */
    struct maintenance maintenance;
    struct discovery discovery;     /* Publishes endpoints to applications. */
    struct failover failover;       /* Remote clusters that stand in for local services. */
    struct remote_mesh remote_mesh; /* Mesh routes to and from remote clusters. */
};

#endif
