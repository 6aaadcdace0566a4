#ifndef KITH_TEST_MESH_REGISTRY_H
#define KITH_TEST_MESH_REGISTRY_H
/* A compact notation for the registry's services in tests. */
#include "core/mesh/mesh.h"

#include <stdio.h>

#define REGISTRY_MAX 8

struct registry_service {
    char name[16], address[32];
    struct mesh_spec spec; /* kind none: it is not reached through the mesh */
    bool gone, held;
    struct version_port other_port;
    struct lookup_endpoint endpoints[REGISTRY_MAX];
    uint32_t endpoints_n;
    uint32_t failing_n; /* these follow the healthy ones in `endpoints` */
};

static inline struct lookup_endpoint registry_endpoint(uint8_t number, uint16_t port)
{
    struct lookup_endpoint e = {.addr = bytes_str("10.0.0.7"),
                                .port_name = bytes_str("http"),
                                .port = port,
                                .weight = LOOKUP_WEIGHT};

    e.instance.b[15] = number;
    return e;
}

static inline void registry_say(struct mesh *m, struct registry_service *list, uint32_t n)
{
    struct lookup_service services[REGISTRY_MAX] = {0};
    struct lookup_mesh mesh[REGISTRY_MAX] = {0};
    struct effect_lookup e = {
        .services = services, .services_n = n, .mesh_used = true, .mesh = mesh};

    for (uint32_t i = 0; i < n; i++) {
        services[i] = (struct lookup_service){.name = bytes_str(list[i].name),
                                              .gone = list[i].gone,
                                              .endpoints = list[i].endpoints,
                                              .endpoints_n = list[i].endpoints_n,
                                              .failing = list[i].endpoints + list[i].endpoints_n,
                                              .failing_n = list[i].failing_n};
        if (!list[i].gone && list[i].spec.kind != MESH_KIND_NONE)
            mesh[e.mesh_n++] = (struct lookup_mesh){.service = bytes_str(list[i].name),
                                                    .address = bytes_str(list[i].address),
                                                    .spec = list[i].spec,
                                                    .other_ports = &list[i].other_port,
                                                    .other_ports_n = 1,
                                                    .scales_to_zero = list[i].held};
    }
    mesh_apply_lookup(m, &e);
}

#endif
