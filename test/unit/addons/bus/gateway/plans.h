#ifndef KITH_TEST_GATEWAY_PLANS_H
#define KITH_TEST_GATEWAY_PLANS_H
/* Builds directories as a daemon would report them. */
#include "addons/bus/gateway/gateway_directory.h"

struct test_service {                   /* with one function or queue */
    const char *stack, *service, *name; /* without a stack, the function is cluster-wide */
    const char *version, *export_to;    /* optional */
    bool is_queue, is_stopped, is_outgoing;
};

/* The version of services[i] has the id i + 1. Only versions that `previous` lacks are sent. */
struct directory *make_directory(const struct test_service *services, size_t n,
                                 const struct gateway_instance *instances, uint32_t instances_n,
                                 const struct directory *previous);

#endif
