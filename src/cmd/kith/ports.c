/* `kith ports` and `kith forward`. */
#include "cmd/kith/ask.h"
#include "connection/port_forward.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

int kith_ports(struct kith *k)
{
    return ask_and_show(k, WIRE_GET_PORTS, &(struct get_ports){0}, WIRE_PORT_LIST, VIEW_LIST);
}

int kith_forward(struct kith *k)
{
    const char *what = kith_word(k, 0);
    struct get_instances question = {.service = bytes_of(what, strcspn(what, "/"))};
    uint16_t local, remote;
    int status = KITH_DONE;

    if (!port_forward_parse(kith_word(k, 1), &local, &remote))
        return kith_usage(k, "expected PORT or LOCAL:PORT, such as 5432 or 15432:5432");
    if (strlen(what) > EXEC_INSTANCE_MAX)
        return kith_usage(k, "the name of the service is too long");
    if (!ask(k, WIRE_GET_INSTANCES, &question, WIRE_INSTANCES, &status))
        return status;
    int listener = port_forward_listen(&local);

    if (listener < 0)
        return kith_failed("cannot listen on 127.0.0.1:%u: %s; choose another port, such as 0:%u",
                           local, strerror(errno), remote);
    /* Scripts read the address as the first word. */
    buf_printf(&k->out, "127.0.0.1:%u forwards to port %u of %s\n", local, remote, what);
    status = kith_print(k);
    if (status == KITH_DONE)
        status = port_forward_serve(&k->conn, listener, what, remote);
    close(listener);
    return status;
}
