#ifndef KITH_HTTP_CONNECTION_INFO_H
#define KITH_HTTP_CONNECTION_INFO_H
/*
 * Properties of a connection of libmicrohttpd, by value.
 *
 * MHD_get_connection_info() returns a pointer that its next call invalidates. Version 0.9.75 happens to keep it valid,
 * and 1.0 does not. So this header forbids any further use of that function.
 */
#include <microhttpd.h>

static inline int connection_info_fd(struct MHD_Connection *c)
{
    return MHD_get_connection_info(c, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd;
}

/* Valid as long as the connection. NULL if the address is unknown. */
static inline const struct sockaddr *connection_info_client(struct MHD_Connection *c)
{
    const union MHD_ConnectionInfo *info =
        MHD_get_connection_info(c, MHD_CONNECTION_INFO_CLIENT_ADDRESS);

    return info ? info->client_addr : NULL;
}

/* The gnutls_session_t, or NULL without TLS. */
static inline void *connection_info_tls(struct MHD_Connection *c)
{
    const union MHD_ConnectionInfo *info =
        MHD_get_connection_info(c, MHD_CONNECTION_INFO_GNUTLS_SESSION);

    return info ? info->tls_session : NULL;
}

static inline struct MHD_Daemon *connection_info_daemon(struct MHD_Connection *c)
{
    return MHD_get_connection_info(c, MHD_CONNECTION_INFO_DAEMON)->daemon;
}

static inline void *connection_info_context(struct MHD_Connection *c)
{
    return MHD_get_connection_info(c, MHD_CONNECTION_INFO_SOCKET_CONTEXT)->socket_context;
}

#pragma GCC poison MHD_get_connection_info

#endif
